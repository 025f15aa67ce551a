#include "server/base/date.h"

enum {
    /* Days from 0000-03-01 to 1970-01-01. Years start in March here, so the leap day comes last. */
    EPOCH_DAYS = 719468,
    DAYS_OF_400_YEARS = 146097,
    THURSDAY = 4, /* 1970-01-01 */
    WEEK = 7,
};

struct date date_of(int64_t day)
{
    int64_t since = day + EPOCH_DAYS;
    int64_t era = since / DAYS_OF_400_YEARS, day_of_era = since % DAYS_OF_400_YEARS;
    int64_t year =
        (day_of_era - day_of_era / 1460 + day_of_era / 36524 - day_of_era / 146096) / 365;
    int64_t day_of_year = day_of_era - (365 * year + year / 4 - year / 100);
    int64_t month = (5 * day_of_year + 2) / 153;
    struct date date = {.day = (int)(day_of_year - (153 * month + 2) / 5 + 1)};

    date.month = (int)(month + (month < 10 ? 3 : -9));
    date.year = (int)(era * 400 + year + (date.month <= 2));
    date.weekday = (int)(((day + THURSDAY) % WEEK + WEEK) % WEEK);
    return date;
}

int64_t date_day(int year, int month, int day)
{
    int64_t from_march = (month + 9) % 12, years = year - (month <= 2);
    int64_t era = years / 400, year_of_era = years % 400;
    int64_t days = 365 * year_of_era + year_of_era / 4 - year_of_era / 100 +
                   (153 * from_march + 2) / 5 + day - 1;

    return era * DAYS_OF_400_YEARS + days - EPOCH_DAYS;
}

int date_days_in_month(int year, int month)
{
    return (int)(date_day(month == 12 ? year + 1 : year, month % 12 + 1, 1) -
                 date_day(year, month, 1));
}
