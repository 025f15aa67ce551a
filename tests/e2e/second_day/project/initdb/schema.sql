create table numbers (n integer);
create table migrations (version integer primary key);
