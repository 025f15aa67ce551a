#include "storage/metrics/columns.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/endian.h"
#include "server/base/mem.h"

enum {
    GROUP = 32,       /* Numbers per group, which share one bit width. */
    DECIMALS_MAX = 9, /* Most decimals of a number that is stored as an integer. */
    AS_BYTES = 15,    /* Stored instead of the number of decimals. */
    REAL_BYTES = 8,
    TOTAL_BUCKETS_MAX = 1 << 20, /* Total over all sets. */
};

enum { ALL_EQUAL, BY_SMALLEST, BY_NEIGHBOUR }; /* Encodings of a column of integers. */
enum { ARE_SINGLE = 1, HAVE_BUCKETS = 2 };     /* Flags of sets. */

static const double powers[DECIMALS_MAX + 1] = {1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9};

/* ---- single numbers */

void pack_number(uint64_t number, struct buffer *out)
{
    uint8_t bytes[10];
    size_t len = 0;

    for (; number >= 0x80; number >>= 7)
        bytes[len++] = (uint8_t)(number | 0x80);
    bytes[len++] = (uint8_t)number;
    buffer_append(out, bytes, len);
}

uint64_t unpack_number(struct packed *packed)
{
    uint64_t number = 0;

    for (unsigned shift = 0; shift < 64 && packed->at < packed->end; shift += 7) {
        uint8_t byte = *packed->at++;

        number |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80)
            return number;
    }
    packed->is_bad = true;
    return 0;
}

static uint64_t zigzag(int64_t number)
{
    return (uint64_t)number << 1 ^ (uint64_t)(number >> 63);
}

static int64_t unzigzag(uint64_t encoded)
{
    return (int64_t)(encoded >> 1 ^ (0 - (encoded & 1)));
}

void pack_signed(int64_t number, struct buffer *out)
{
    pack_number(zigzag(number), out);
}

int64_t unpack_signed(struct packed *packed)
{
    return unzigzag(unpack_number(packed));
}

/* Convert the number to an integer with this many decimals. Returns false if that is not exact. */
static bool as_decimal(double number, int decimals, int64_t *out)
{
    double scaled = number * powers[decimals];

    if (!(fabs(scaled) < 0x1p53))
        return false;
    *out = llround(scaled);
    return (double)*out / powers[decimals] == number && !(number == 0 && signbit(number));
}

static uint64_t bits_of(double number)
{
    uint64_t bits;

    memcpy(&bits, &number, sizeof bits);
    return bits;
}

/* Convert bits to a double. A non-finite one yields 0 and marks the data as bad. */
static double number_of(uint64_t bits, struct packed *packed)
{
    double number;

    memcpy(&number, &bits, sizeof number);
    if (isfinite(number))
        return number;
    packed->is_bad = true;
    return 0;
}

static bool has_bytes(struct packed *packed, size_t len)
{
    if ((size_t)(packed->end - packed->at) < len)
        packed->is_bad = true;
    return !packed->is_bad;
}

void pack_real(double number, struct buffer *out)
{
    int64_t integer = 0;
    int decimals = 0;

    while (decimals <= DECIMALS_MAX && !as_decimal(number, decimals, &integer))
        decimals++;
    if (decimals <= DECIMALS_MAX) {
        buffer_append(out, &(uint8_t){(uint8_t)decimals}, 1);
        pack_signed(integer, out);
    } else {
        buffer_append(out, &(uint8_t){AS_BYTES}, 1);
        be64_put(buffer_extend(out, REAL_BYTES), bits_of(number));
    }
}

double unpack_real(struct packed *packed)
{
    uint8_t decimals = has_bytes(packed, 1) ? *packed->at++ : 0;

    if (decimals <= DECIMALS_MAX)
        return (double)unpack_signed(packed) / powers[decimals];
    if (!has_bytes(packed, REAL_BYTES))
        return 0;
    packed->at += REAL_BYTES;
    return number_of(be64_get(packed->at - REAL_BYTES), packed);
}

/* ---- bits */

struct bits {
    struct buffer *out;
    uint64_t pending;
    unsigned count; /* Number of pending bits; below 8 between calls. */
};

/* Append the lower bits of a number. */
static void put_bits(struct bits *bits, uint64_t number, unsigned width)
{
    while (width > 0) {
        unsigned step = width < 32 ? width : 32;

        width -= step;
        bits->pending = bits->pending << step | (number >> width & (((uint64_t)1 << step) - 1));
        bits->count += step;
        while (bits->count >= 8) {
            bits->count -= 8;
            buffer_append(bits->out, &(uint8_t){(uint8_t)(bits->pending >> bits->count)}, 1);
        }
    }
}

static void end_bits(struct bits *bits)
{
    if (bits->count > 0)
        put_bits(bits, 0, 8 - bits->count);
}

static uint64_t get_bits(const uint8_t *from, size_t *at, unsigned width)
{
    uint64_t number = 0;

    while (width > 0) {
        unsigned left = 8 - (unsigned)(*at & 7), step = width < left ? width : left;

        number = number << step | ((unsigned)from[*at >> 3] >> (left - step) & ((1u << step) - 1));
        *at += step;
        width -= step;
    }
    return number;
}

static unsigned width_of(uint64_t number)
{
    return number ? 64 - (unsigned)__builtin_clzll(number) : 0;
}

/* ---- columns of integers */

static int64_t smallest(const int64_t *numbers, size_t count)
{
    int64_t low = numbers[0];

    for (size_t i = 1; i < count; i++)
        low = numbers[i] < low ? numbers[i] : low;
    return low;
}

/* Write one group: its bit width, then each number's residual. */
static void pack_group(const uint64_t *residuals, size_t count, struct buffer *out)
{
    struct bits bits = {.out = out};
    uint64_t all = 0;

    for (size_t i = 0; i < count; i++)
        all |= residuals[i];
    buffer_append(out, &(uint8_t){(uint8_t)width_of(all)}, 1);
    for (size_t i = 0; i < count; i++)
        put_bits(&bits, residuals[i], width_of(all));
    end_bits(&bits);
}

static void pack_groups(const int64_t *numbers, size_t count, int encoding, struct buffer *out)
{
    uint64_t residuals[GROUP];
    int64_t before = 0;

    buffer_append(out, &(uint8_t){(uint8_t)encoding}, 1);
    for (size_t from = 0; from < count; from += GROUP) {
        size_t step = count - from < GROUP ? count - from : GROUP;
        int64_t low = encoding == BY_SMALLEST ? smallest(numbers + from, step) : 0;

        if (encoding == BY_SMALLEST)
            pack_signed((int64_t)((uint64_t)low - (uint64_t)before), out);
        for (size_t i = 0; i < step; i++) {
            uint64_t number = (uint64_t)numbers[from + i];

            residuals[i] = encoding == BY_SMALLEST ? number - (uint64_t)low
                                                   : zigzag((int64_t)(number - (uint64_t)before));
            before = encoding == BY_SMALLEST ? before : numbers[from + i];
        }
        before = encoding == BY_SMALLEST ? low : before;
        pack_group(residuals, step, out);
    }
}

static bool are_equal(const int64_t *numbers, size_t count)
{
    for (size_t i = 1; i < count; i++)
        if (numbers[i] != numbers[0])
            return false;
    return true;
}

static void pack_integers(const int64_t *numbers, size_t count, struct buffer *out)
{
    scope(buffer_fini) struct buffer other = {0};
    size_t begin = out->len;

    if (count == 0)
        return;
    if (are_equal(numbers, count)) {
        buffer_append(out, &(uint8_t){ALL_EQUAL}, 1);
        pack_signed(numbers[0], out);
        return;
    }
    pack_groups(numbers, count, BY_SMALLEST, out);
    pack_groups(numbers, count, BY_NEIGHBOUR, &other);
    if (other.len < out->len - begin) {
        out->len = begin;
        buffer_append(out, other.base, other.len);
    }
}

static void unpack_group(struct packed *packed, int encoding, int64_t *before, int64_t *out,
                         size_t count)
{
    int64_t low = encoding == BY_SMALLEST
                      ? (int64_t)((uint64_t)*before + (uint64_t)unpack_signed(packed))
                      : 0;
    unsigned width = has_bytes(packed, 1) ? *packed->at++ : 0;
    size_t len = (count * width + 7) / 8, at = 0;

    if (width > 64 || !has_bytes(packed, len)) {
        packed->is_bad = true;
        return;
    }
    for (size_t i = 0; i < count; i++) {
        uint64_t residual = get_bits(packed->at, &at, width);

        if (encoding == BY_NEIGHBOUR)
            *before = out[i] = (int64_t)((uint64_t)*before + (uint64_t)unzigzag(residual));
        else
            out[i] = (int64_t)((uint64_t)low + residual);
    }
    if (encoding == BY_SMALLEST)
        *before = low;
    packed->at += len;
}

static void unpack_integers(struct packed *packed, int64_t *out, size_t count)
{
    int encoding = count > 0 && has_bytes(packed, 1) ? *packed->at++ : ALL_EQUAL;
    int64_t before = 0;

    if (count == 0)
        return;
    if (encoding == ALL_EQUAL) {
        before = unpack_signed(packed);
        for (size_t i = 0; i < count; i++)
            out[i] = before;
    } else if (encoding > BY_NEIGHBOUR) {
        packed->is_bad = true;
    }
    for (size_t from = 0; encoding != ALL_EQUAL && from < count && !packed->is_bad; from += GROUP)
        unpack_group(packed, encoding, &before, out + from,
                     count - from < GROUP ? count - from : GROUP);
}

/* ---- columns of reals */

/* Return the decimals needed for all numbers, or AS_BYTES if that is too many. */
static int decimals_of(const double *numbers, int64_t *integers, size_t count)
{
    int decimals = 0;

    for (size_t i = 0; i < count; i++)
        while (!as_decimal(numbers[i], decimals, &integers[i]))
            if (++decimals > DECIMALS_MAX)
                return AS_BYTES;
    /* The first ones may have been converted with fewer decimals. */
    for (size_t i = 0; i < count; i++)
        if (!as_decimal(numbers[i], decimals, &integers[i]))
            return AS_BYTES;
    return decimals;
}

/* Write the bytes in which a number differs from the previous one. */
static void pack_bytes(uint64_t bits, struct buffer *out)
{
    unsigned low = bits ? (unsigned)__builtin_ctzll(bits) / 8 : 0;
    unsigned len = (width_of(bits) + 7) / 8 - low;

    buffer_append(out, &(uint8_t){(uint8_t)(low << 4 | len)}, 1);
    for (unsigned i = low; i < low + len; i++)
        buffer_append(out, &(uint8_t){(uint8_t)(bits >> 8 * i)}, 1);
}

static uint64_t unpack_bytes(struct packed *packed)
{
    uint8_t head = has_bytes(packed, 1) ? *packed->at++ : 0;
    unsigned low = head >> 4, len = head & 15;
    uint64_t bits = 0;

    if (low + len > REAL_BYTES || !has_bytes(packed, len)) {
        packed->is_bad = true;
        return 0;
    }
    for (unsigned i = low; i < low + len; i++)
        bits |= (uint64_t)*packed->at++ << 8 * i;
    return bits;
}

/* `integers` is scratch space for `count` numbers. */
static void pack_reals(const double *numbers, int64_t *integers, size_t count, struct buffer *out)
{
    int decimals = decimals_of(numbers, integers, count);
    uint64_t before = 0;

    buffer_append(out, &(uint8_t){(uint8_t)decimals}, 1);
    if (decimals != AS_BYTES) {
        pack_integers(integers, count, out);
        return;
    }
    for (size_t i = 0; i < count; i++) {
        pack_bytes(bits_of(numbers[i]) ^ before, out);
        before = bits_of(numbers[i]);
    }
}

static void unpack_reals(struct packed *packed, int64_t *integers, double *out, size_t count)
{
    uint8_t decimals = has_bytes(packed, 1) ? *packed->at++ : 0;
    uint64_t before = 0;

    if (decimals <= DECIMALS_MAX) {
        unpack_integers(packed, integers, count);
        for (size_t i = 0; i < count && !packed->is_bad; i++)
            out[i] = (double)integers[i] / powers[decimals];
        return;
    }
    for (size_t i = 0; i < count && !packed->is_bad; i++) {
        before ^= unpack_bytes(packed);
        out[i] = number_of(before, packed);
    }
}

/* ---- sets */

void pack_buckets(const struct metric_set *set, struct buffer *out)
{
    pack_number(set->bucket_count, out);
    for (uint32_t i = 0; i < set->bucket_count; i++) {
        pack_real(set->buckets[i].value, out);
        pack_real(set->buckets[i].count, out);
    }
}

void unpack_buckets(struct packed *packed, struct metric_set *out)
{
    uint64_t count = unpack_number(packed);

    if (count > SET_BUCKETS_MAX ||
        !has_bytes(packed, 4 * count)) /* Each takes four bytes at least. */
        packed->is_bad = true;
    if (packed->is_bad || count == 0)
        return;
    out->buckets = mem_new_array(struct metric_bucket, count);
    out->bucket_count = (uint32_t)count;
    for (uint64_t i = 0; i < count; i++) {
        out->buckets[i].value = unpack_real(packed);
        out->buckets[i].count = unpack_real(packed);
    }
}

/* Scratch space for one column. */
struct column {
    double *reals;
    int64_t *integers;
};

static struct column column_new(size_t count)
{
    return (struct column){mem_new_array(double, count), mem_new_array(int64_t, count)};
}

static void column_free(struct column *column)
{
    free(column->reals);
    free(column->integers);
}

static const size_t field_offsets[] = {
    offsetof(struct metric_set, count),
    offsetof(struct metric_set, sum),
    offsetof(struct metric_set, min),
    offsetof(struct metric_set, max),
};

static double *set_field(struct metric_set *set, size_t index)
{
    return (double *)(void *)((char *)set + field_offsets[index]);
}

/* A single sample is fully described by the last field. */
enum { FIELDS = 4, SINGLE_FIELD = FIELDS - 1 };

/* Histograms too large to be read back are omitted, which makes percentiles unknown. */
static uint8_t flags_of(const struct metric_sets *sets, size_t count)
{
    uint8_t flags = ARE_SINGLE;
    size_t buckets = 0;

    for (size_t i = 0; i < count; i++) {
        const struct metric_set *set = &sets->items[i];

        if (set->count != 1 || set->min != set->max || set->sum != set->max)
            flags &= (uint8_t)~ARE_SINGLE;
        buckets += set->bucket_count;
    }
    return buckets > 0 && buckets <= TOTAL_BUCKETS_MAX ? flags | HAVE_BUCKETS : flags;
}

/* Pack the buckets of all sets as three columns: the number per set, the values and the counts. */
static void pack_histograms(const struct metric_sets *sets, size_t count, struct buffer *out)
{
    struct column column;
    size_t total = 0, at = 0;

    for (size_t i = 0; i < count; i++)
        total += sets->items[i].bucket_count;
    column = column_new(total > count ? total : count);
    for (size_t i = 0; i < count; i++)
        column.integers[i] = sets->items[i].bucket_count;
    pack_integers(column.integers, count, out);
    for (size_t i = 0; i < count; i++)
        for (uint32_t n = 0; n < sets->items[i].bucket_count; n++)
            column.reals[at++] = sets->items[i].buckets[n].value;
    pack_reals(column.reals, column.integers, total, out);
    at = 0;
    for (size_t i = 0; i < count; i++)
        for (uint32_t n = 0; n < sets->items[i].bucket_count; n++)
            column.reals[at++] = sets->items[i].buckets[n].count;
    pack_reals(column.reals, column.integers, total, out);
    column_free(&column);
}

static void pack_times(const struct metric_sets *sets, size_t count, int64_t *integers,
                       struct buffer *out)
{
    pack_number(sets->items[0].at_s, out);
    for (size_t i = 1; i < count; i++)
        integers[i - 1] = (int64_t)sets->items[i].at_s - sets->items[i - 1].at_s;
    pack_integers(integers, count - 1, out);
}

void columns_append(const struct metric_sets *sets, struct buffer *out)
{
    size_t count = sets->count < COLUMN_SETS_MAX ? sets->count : COLUMN_SETS_MAX;
    uint8_t flags = flags_of(sets, count);
    struct column column;

    pack_number(count, out);
    if (count == 0)
        return;
    column = column_new(count);
    buffer_append(out, &flags, 1);
    pack_times(sets, count, column.integers, out);
    for (size_t m = flags & ARE_SINGLE ? SINGLE_FIELD : 0; m < FIELDS; m++) {
        for (size_t i = 0; i < count; i++)
            column.reals[i] = *set_field(&sets->items[i], m);
        pack_reals(column.reals, column.integers, count, out);
    }
    if (flags & HAVE_BUCKETS)
        pack_histograms(sets, count, out);
    column_free(&column);
}

/* Allocate each set's buckets. Returns their total number, or 0 if the data is invalid. */
static size_t unpack_bucket_counts(struct packed *packed, struct metric_set *sets, size_t count,
                                   int64_t *integers)
{
    size_t total = 0;

    unpack_integers(packed, integers, count);
    for (size_t i = 0; i < count && !packed->is_bad; i++) {
        if (integers[i] < 0 || integers[i] > SET_BUCKETS_MAX || total > TOTAL_BUCKETS_MAX)
            packed->is_bad = true;
        else
            total += (size_t)integers[i];
    }
    for (size_t i = 0; i < count && !packed->is_bad; i++)
        if (integers[i] > 0) {
            sets[i].buckets = mem_new_array(struct metric_bucket, (size_t)integers[i]);
            sets[i].bucket_count = (uint32_t)integers[i];
        }
    return packed->is_bad ? 0 : total;
}

static void unpack_histograms(struct packed *packed, struct metric_set *sets, size_t count,
                              int64_t *integers)
{
    size_t total = unpack_bucket_counts(packed, sets, count, integers), at = 0;
    struct column values = column_new(total + 1), counts = column_new(total + 1);

    unpack_reals(packed, values.integers, values.reals, total);
    unpack_reals(packed, counts.integers, counts.reals, total);
    for (size_t i = 0; i < count && !packed->is_bad; i++)
        for (uint32_t n = 0; n < sets[i].bucket_count; n++, at++)
            sets[i].buckets[n] = (struct metric_bucket){values.reals[at], counts.reals[at]};
    column_free(&values);
    column_free(&counts);
}

static void unpack_times(struct packed *packed, struct metric_set *sets, size_t count,
                         int64_t *integers)
{
    uint64_t at_s = unpack_number(packed);

    unpack_integers(packed, integers, count - 1);
    for (size_t i = 0; i < count; i++) {
        at_s += i > 0 ? (uint64_t)integers[i - 1] : 0;
        packed->is_bad = packed->is_bad || at_s > UINT32_MAX;
        sets[i].at_s = (uint32_t)at_s;
    }
}

static void unpack_fields(struct packed *packed, uint8_t flags, struct metric_set *sets,
                          size_t count, struct column *column)
{
    bool are_single = flags & ARE_SINGLE;

    for (size_t m = are_single ? SINGLE_FIELD : 0; m < FIELDS && !packed->is_bad; m++) {
        unpack_reals(packed, column->integers, column->reals, count);
        for (size_t i = 0; i < count; i++)
            *set_field(&sets[i], m) = column->reals[i];
    }
    for (size_t i = 0; are_single && i < count; i++) {
        sets[i].count = 1;
        sets[i].sum = sets[i].min = sets[i].max;
    }
    if (flags & HAVE_BUCKETS && !packed->is_bad)
        unpack_histograms(packed, sets, count, column->integers);
}

bool columns_read(struct bytes bytes, struct metric_sets *out)
{
    struct packed packed = packed_of(bytes);
    uint64_t count = unpack_number(&packed);
    uint8_t flags = count > 0 && has_bytes(&packed, 1) ? *packed.at++ : 0;
    struct metric_set *sets;
    struct column column;

    if (packed.is_bad || count == 0 || count > COLUMN_SETS_MAX)
        return !packed.is_bad && count == 0;
    sets = mem_new_array(struct metric_set, count);
    column = column_new(count);
    unpack_times(&packed, sets, count, column.integers);
    unpack_fields(&packed, flags, sets, count, &column);
    column_free(&column);
    for (size_t i = 0; i < count; i++) {
        if (!packed.is_bad)
            metric_sets_add(out, &sets[i]);
        free(sets[i].buckets);
    }
    free(sets);
    return !packed.is_bad;
}
