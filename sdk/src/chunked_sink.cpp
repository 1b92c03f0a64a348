// SPDX-License-Identifier: Apache-2.0
#include <sluice/delivery/chunked_sink.hpp>

namespace sluice {
namespace {

std::uint64_t chunk_bytes_of(const Record& record) {
  std::uint64_t bytes = record.key_or_empty().size() + record.payload_or_empty().size();
  for (const Header& header : record.headers()) bytes += header.name().size() + header.value().size();
  return bytes;
}

// Holds at least one record.
std::span<const Record> first_chunk(std::span<const Record> records, const ChunkLimits& limits) {
  std::size_t count = 1;
  for (std::uint64_t bytes = chunk_bytes_of(records.front()); count < records.size() && count < limits.max_records; ++count) {
    bytes += chunk_bytes_of(records[count]);
    if (bytes > limits.max_bytes.bytes) break;
  }
  return records.first(count);
}

}  // namespace

ChunkedSink::ChunkedSink(Context& context, ChunkLimits limits)
    : context_(context), limits_(limits), delivered_(context.counter("delivered_records_total", "Records delivered to the back end")) {}

void ChunkedSink::write(const Batch& batch, WriteResult& result) {
  records_.assign(batch.begin(), batch.end());
  while (result.accepted() < batch.size()) deliver(batch, first_chunk(std::span(records_).subspan(result.accepted()), limits_), result);
}

void ChunkedSink::deliver(const Batch& batch, std::span<const Record> chunk, WriteResult& result) {
  context_.throw_if_cancelled();
  try {
    push(batch, chunk);
  } catch (const OutcomeError& error) {
    // The daemon attributes an error to the first undelivered record, so a rejected record must be alone.
    const Outcome& outcome = error.outcome();
    if (chunk.size() == 1 || outcome.outcome_class != OutcomeClass::kPermanent || outcome.scope != OutcomeScope::kRecord) throw;
    deliver(batch, chunk.first(chunk.size() / 2), result);
    deliver(batch, chunk.subspan(chunk.size() / 2), result);
    return;
  }
  result.deliver_until(result.accepted() + static_cast<std::uint32_t>(chunk.size()));
  delivered_.add(chunk.size());
}

}  // namespace sluice
