// SPDX-License-Identifier: Apache-2.0
// The C interface of libsluice_parquet.so.1, the only code that links Apache Arrow. Rows cross it in Arrow's C data interface.
// A function that returns `const char*` returns null, or an error text that is valid until the thread's next call.
#pragma once

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

// The specification of the C data interface fixes these layouts and the guard's name.
#ifndef ARROW_C_DATA_INTERFACE
#define ARROW_C_DATA_INTERFACE
#define ARROW_FLAG_DICTIONARY_ORDERED 1
#define ARROW_FLAG_NULLABLE 2
#define ARROW_FLAG_MAP_KEYS_SORTED 4

struct ArrowSchema {
  const char* format;
  const char* name;
  const char* metadata;
  int64_t flags;
  int64_t n_children;
  struct ArrowSchema** children;
  struct ArrowSchema* dictionary;
  void (*release)(struct ArrowSchema*);
  void* private_data;
};

struct ArrowArray {
  int64_t length;
  int64_t null_count;
  int64_t offset;
  int64_t n_buffers;
  int64_t n_children;
  const void** buffers;
  struct ArrowArray** children;
  struct ArrowArray* dictionary;
  void (*release)(struct ArrowArray*);
  void* private_data;
};
#endif

struct sluice_parquet_writer;
struct sluice_parquet_reader;

// Callbacks run on the caller's thread and return 0 on success.
struct sluice_parquet_output {
  void* context;
  int (*append)(void* context, const char* bytes, size_t size);
};

struct sluice_parquet_input {
  void* context;
  int (*read)(void* context, uint64_t offset, char* out, size_t size);
  uint64_t size;
};

struct sluice_parquet_file {
  int32_t row_groups;
  int32_t has_int96;
};

struct sluice_parquet_row_group {
  int64_t rows;
  int64_t begin;  // the range of its column chunks in the file
  int64_t end;
};

struct sluice_parquet_api {
  // `codec` is uncompressed, snappy, gzip or zstd. Releases `schema`.
  const char* (*writer_open)(struct ArrowSchema* schema, const char* codec, struct sluice_parquet_output output,
                             struct sluice_parquet_writer** writer);
  // Writes one row group. Releases `rows` before it returns.
  const char* (*writer_write)(struct sluice_parquet_writer* writer, struct ArrowArray* rows);
  const char* (*writer_finish)(struct sluice_parquet_writer* writer);
  void (*writer_free)(struct sluice_parquet_writer* writer);

  // INT96 timestamps are read as microseconds, or as nanoseconds modulo 2^64 if `int96_nanoseconds` is not 0.
  const char* (*reader_open)(struct sluice_parquet_input input, int int96_nanoseconds, struct sluice_parquet_file* file,
                             struct sluice_parquet_reader** reader);
  const char* (*reader_describe)(struct sluice_parquet_reader* reader, int32_t index, struct sluice_parquet_row_group* group);
  const char* (*reader_start)(struct sluice_parquet_reader* reader, int32_t index);
  // Exports the next rows of the started row group, which the caller releases. Leaves both arguments unchanged at its end.
  const char* (*reader_next)(struct sluice_parquet_reader* reader, struct ArrowSchema* schema, struct ArrowArray* rows);
  void (*reader_free)(struct sluice_parquet_reader* reader);
};

const struct sluice_parquet_api* sluice_parquet_v1(void);

// Copies the rows whose byte in `keep` is not 0 to a new file. `rows` is the number of rows in the input. Version 0.2 lacks this function.
const char* sluice_parquet_filter(struct sluice_parquet_input input, const uint8_t* keep, int64_t rows, const char* codec,
                                  struct sluice_parquet_output output);

// Copies the row groups of `count` files to a new file with the columns of the last one. An earlier file may lack a column or a member,
// have only nulls in it, or have integers for doubles or dates for timestamps. Versions before 0.6 lack this function.
const char* sluice_parquet_join(const struct sluice_parquet_input* inputs, size_t count, const char* codec,
                                struct sluice_parquet_output output);

#ifdef __cplusplus
}
#endif
