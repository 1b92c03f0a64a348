// SPDX-License-Identifier: Apache-2.0
#include <sluice/delivery/chunked_sink.hpp>

#include <algorithm>
#include <array>
#include <string>

#include "thunk.hpp"

namespace sluice {
namespace {

// A slow or paced write returns after this time, so that its progress is committed.
constexpr Duration kChunkedWriteTime{10'000};

std::uint64_t chunk_bytes_of(const Record& record) {
  std::uint64_t bytes = record.key_or_empty().size() + record.payload_or_empty().size();
  for (const Header& header : record.headers()) bytes += header.name().size() + header.value().size();
  return bytes;
}

bool have_same_origin(const Batch& batch, const Record& one, const Record& other) {
  const Batch::Location a = batch.origin_of(one);
  const Batch::Location b = batch.origin_of(other);
  return a.stream == b.stream && a.topic == b.topic && a.partition == b.partition;
}

// Returns at least 1.
std::size_t first_chunk_size(const Batch& batch, std::span<const Record> records, const ChunkLimits& limits) {
  std::size_t count = 1;
  for (std::uint64_t bytes = chunk_bytes_of(records.front()); count < records.size() && count < limits.max_records; ++count) {
    bytes += chunk_bytes_of(records[count]);
    if (bytes > limits.max_bytes.bytes || !have_same_origin(batch, records.front(), records[count])) break;
  }
  return count;
}

// Inside a catch block: the bug as the error that the host would get anyway, with the record's position.
FatalError bug_at_record(const Batch& batch, const Record& record, const char* what) {
  std::array<char, 2048> buffer{};
  return {"plugin.exception",
          std::string(detail::describe_uncaught("push", what, buffer)) + " (offset " + std::to_string(record.offset()) + " of " +
              std::string(batch.stream()) + '/' + std::string(batch.topic()) + ", partition " + std::to_string(batch.partition()) + ')',
          {.hint = "Fix the plugin and restart the connector, or run `sluice connector unblock` to make this record a dead letter."}};
}

}  // namespace

ChunkedSink::ChunkedSink(Context& context, ChunkLimits limits)
    : context_(context), limits_(limits), delivered_(context.counter("delivered_records_total", "Records delivered to the back end")) {}

void ChunkedSink::write(const Batch& batch, WriteResult& result) {
  records_.assign(batch.begin(), batch.end());
  return_by_ns_ = time_after_ns(context_.monotonic_ns(), kChunkedWriteTime);
  while (result.accepted() < batch.size() && !must_return(result)) {
    const ChunkLimits limits{.max_records = half_ > 0 ? half_ : limits_.max_records, .max_bytes = limits_.max_bytes};
    const std::span<const Record> rest = std::span(records_).subspan(result.accepted());
    deliver(batch, rest.first(cut(rest, first_chunk_size(batch, rest, limits))), result);
  }
}

std::size_t ChunkedSink::cut(std::span<const Record> records, std::size_t count) const {
  while (keeps_offsets_whole_ && count < records.size() && records[count].offset() == records[count - 1].offset()) ++count;
  return count;
}

bool ChunkedSink::must_return(const WriteResult& result) const {
  return result.accepted() > 0 && context_.monotonic_ns() > return_by_ns_;
}

void ChunkedSink::deliver(const Batch& batch, std::span<const Record> chunk, WriteResult& result) {
  context_.throw_if_cancelled();
  if (must_return(result)) return;
  const auto bisect = [&] {
    std::size_t middle = cut(chunk, std::max<std::size_t>(chunk.size() / 2, 1));
    if (middle == chunk.size()) middle = cut(chunk, 1);
    half_ = middle == chunk.size() ? 0 : static_cast<std::uint32_t>(middle);
    if (half_ == 0) return false;
    deliver(batch, chunk.first(middle), result);
    deliver(batch, chunk.subspan(middle), result);
    return true;
  };
  try {
    push(batch, chunk);
  } catch (const OutcomeError& error) {
    // The daemon attributes an error to the first undelivered record, so a rejected record must be alone.
    const Outcome& outcome = error.outcome();
    if (outcome.outcome_class != OutcomeClass::kPermanent || outcome.scope != OutcomeScope::kRecord || !bisect()) throw;
    return;
  } catch (const std::exception& bug) {
    // A bug may strike after the chunk was stored, and a sink with its own positions must not store it twice.
    if (detail::is_library_exception() || keeps_offsets_whole_) throw;
    if (!bisect()) throw bug_at_record(batch, chunk.front(), bug.what());
    return;
  }
  half_ = 0;
  result.deliver_until(result.accepted() + static_cast<std::uint32_t>(chunk.size()));
  delivered_.add(chunk.size());
}

}  // namespace sluice
