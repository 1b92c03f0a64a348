// SPDX-License-Identifier: Apache-2.0
// Extension "sluice.blocks/1": rows move as blocks, which hold one template and its columns. docs/internals/row-blocks.md has the format.
//
// A block stands for the records that it expands to, with one offset for each row. The host and a sink may each decline a block; its rows
// then move as records.
#ifndef SLUICE_ABI_BLOCKS_H
#define SLUICE_ABI_BLOCKS_H

#include <sluice/abi/sink.h>

#ifdef __cplusplus
extern "C" {
#endif

#define SLUICE_EXTENSION_BLOCKS "sluice.blocks/1"

// A further result of append_block: nothing was taken, and the source must append the rows as records.
#define SLUICE_APPEND_DECLINED 4

// What host->get_extension returns to a source. The functions apply to the running poll. Instance lifetime.
typedef struct sluice_host_blocks {
  uint32_t struct_size;
  uint32_t reserved;
  void* host_data;  // first argument of the functions below
  // [worker] Zero if the host would decline every block of this poll.
  int32_t (*takes_blocks)(void* host_data);
  // [worker] As sluice_source_writer.append, for all rows of the block or none. The host assigns their ids.
  int32_t (*append_block)(void* host_data, sluice_bytes block, uint32_t output, int32_t partition);
} sluice_host_blocks;

// Never grows.
typedef struct sluice_row_range {
  uint32_t first;
  uint32_t count;  // at least 1
} sluice_row_range;

// A result of a sink's takes_blocks: it also takes mixed blocks. The blocks of one call are all mixed or all ordinary.
#define SLUICE_TAKES_MIXED_BLOCKS 2

// The code of a failed write, write_blocks or flush: the sink has lost every accepted row that it has not reported as durable. The host
// offers those rows again at once, and shows no error. Its class must be fatal, so that an older host stops. Only a sink with positions of
// its own may use it, and only if it makes a partition's accepted rows durable before it fails a later record.
#define SLUICE_ROLLED_BACK "plugin.rolled_back"

// What a synchronous sink's get_extension returns. Instance lifetime.
typedef struct sluice_sink_blocks {
  uint32_t struct_size;
  uint32_t reserved;
  // [worker] Asked after open. Zero: the sink gets only records. 1: it also gets ordinary blocks.
  int32_t (*takes_blocks)(void* self);
  // [worker] As write, but the payload of record i is a block, of which the sink gets the rows ranges[i]. The record has the offset, id and
  // log timestamp of the first of those rows. The offsets of all rows are consecutive.
  //
  // accepted_next may lie inside a block. The sink must not call record_failed. Instead, it leaves no effect of the rows from accepted_next
  // on, and the host gives it at least the first *declined_rows of them as records. That count is preset to all of them.
  sluice_status (*write_blocks)(void* self, const sluice_call* call, const sluice_batch* blocks, const sluice_row_range* ranges,
                                sluice_write_result* result, uint32_t* declined_rows);
} sluice_sink_blocks;

#ifdef __cplusplus
}
#endif

#endif
