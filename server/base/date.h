/*
 * Converts between calendar dates and day numbers. Day 0 is 1970-01-01.
 */
#pragma once

#include <stdint.h>

struct date {
    int year;
    int month;   /* From 1. */
    int day;     /* From 1. */
    int weekday; /* 0 is Sunday. */
};

/* Convert a day number to a date. The day must not be before the year 0. */
struct date date_of(int64_t day);

/* Convert a date to a day number. `day` may be 0 or too large, and then falls in another month. */
int64_t date_day(int year, int month, int day);

int date_days_in_month(int year, int month);
