// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include <sluice/sink.hpp>
#include <sluice/size.hpp>

namespace sluice {

struct ChunkLimits {
  std::uint32_t max_records = 100;
  Size max_bytes = kMiB;  // of keys, payloads and headers; a larger record is pushed alone
};

// Base of a sink whose back end stores several records per request. It pushes each batch in order, in chunks, and reports each chunk as
// delivered when its push returns. The first failure ends the attempt, and the daemon resumes after the delivered records. [worker]
class ChunkedSink : public Sink {
 public:
  void write(const Batch& batch, WriteResult& result) final;

 protected:
  ChunkedSink(Context& context, ChunkLimits limits);
  [[nodiscard]] Context& context() const { return context_; }

  // Stores all the records or none, and returns when they are durable. After a RecordError the chunk is bisected until the rejected record
  // is alone, which also splits a request that was too large. A bug, such as a std::logic_error, stops the sink at its record. With
  // own_positions, the parts that a transform made from one record come in one call, even above the limits, because the sink could not
  // resume between them. All records of a call have the same Batch::origin_of, also if they are retried dead letters.
  virtual void push(const Batch& batch, std::span<const Record> records) = 0;

 private:
  // The plugin's registration calls it for a sink that declares own_positions.
  friend void keep_offsets_whole(ChunkedSink& sink) { sink.keeps_offsets_whole_ = true; }
  // The size of the shortest prefix of at least `count` records that may be pushed alone.
  [[nodiscard]] std::size_t cut(std::span<const Record> records, std::size_t count) const;
  [[nodiscard]] bool must_return(const WriteResult& result) const;
  void deliver(const Batch& batch, std::span<const Record> chunk, WriteResult& result);

  Context& context_;
  ChunkLimits limits_;
  Counter delivered_;
  bool keeps_offsets_whole_ = false;
  std::uint64_t return_by_ns_ = 0;
  std::uint32_t half_ = 0;       // records of the next chunk, if an error has interrupted the bisection
  std::vector<Record> records_;  // views, valid during one write
};

}  // namespace sluice
