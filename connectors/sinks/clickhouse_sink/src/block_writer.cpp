// SPDX-License-Identifier: Apache-2.0
#include "block_writer.hpp"

#include <algorithm>
#include <exception>
#include <random>

namespace sluice::clickhouse_sink {

BlockWriter::BlockWriter(Table& table, Size max_request) : table_(table), max_request_(max_request), token_prefix_("sluice-") {
  std::random_device random;
  for (int word = 0; word < 4; ++word) token_prefix_.append(std::to_string(random())) += '-';
}

void BlockWriter::write(std::span<const EncodedBatch> batches) {
  body_.clear();
  std::optional<Outcome> failure;
  try {
    repeat_failed_block();
    for (const EncodedBatch& encoded : batches) gather(encoded);
    body_.send(max_request_, [&](std::uint32_t first, std::uint32_t end) { insert(batches, first, end); });
  } catch (const OutcomeError& error) {
    failure = error.outcome();
  } catch (const std::exception& error) {
    failure = FatalError("plugin.exception", error.what()).outcome();
  }
  complete_settled(batches);
  if (!failure) return;
  for (const EncodedBatch& encoded : batches) encoded.completion.fail_rest(*failure);
}

void BlockWriter::repeat_failed_block() {
  if (!failed_) return;
  try {
    table_.insert(failed_->rows, failed_->token);
  } catch (const RecordError&) {
    failed_->records.clear();  // the bad row is isolated when the records are submitted again
  }
  inserted_.merge(failed_->records);
  failed_.reset();
}

void BlockWriter::gather(const EncodedBatch& encoded) {
  for (const auto& [row, outcome] : encoded.rows.rejected()) body_.reject(body_.size() + row, outcome);
  for (std::uint32_t row = 0; row < encoded.batch.size(); ++row) {
    body_.add([&](std::string& out) {
      if (inserted_.empty() || !inserted_.contains(dedup_key(encoded.batch, encoded.batch[row]))) out += encoded.rows.bytes(row, row + 1);
    });
  }
}

void BlockWriter::insert(std::span<const EncodedBatch> batches, std::uint32_t first, std::uint32_t end) {
  const std::string token = token_prefix_ + std::to_string(++blocks_);
  try {
    table_.insert(body_.bytes(first, end), token);
  } catch (const ConnectorError&) {
    failed_ = FailedBlock{.rows = std::string(body_.bytes(first, end)), .token = token};
    std::uint32_t row = 0;
    for (const EncodedBatch& encoded : batches) {
      for (const Record record : encoded.batch) {
        if (row >= first && row < end && !body_.bytes(row, row + 1).empty()) failed_->records.insert(dedup_key(encoded.batch, record));
        ++row;
      }
    }
    throw;
  }
}

void BlockWriter::complete_settled(std::span<const EncodedBatch> batches) {
  std::uint32_t start = 0;
  auto rejected = body_.rejected().begin();
  for (const EncodedBatch& encoded : batches) {
    // The batch is freed with its last completion, so it is read first.
    const std::uint32_t count = std::min(encoded.batch.size(), body_.settled() - start);
    for (std::uint32_t i = 0; i < count && !inserted_.empty(); ++i) inserted_.erase(dedup_key(encoded.batch, encoded.batch[i]));
    std::uint32_t next = 0;
    for (; rejected != body_.rejected().end() && rejected->first < start + count; ++rejected) {
      const std::uint32_t index = rejected->first - start;
      if (index > next) encoded.completion.deliver(next, index - next);
      encoded.completion.fail(index, rejected->second);
      next = index + 1;
    }
    if (count > next) encoded.completion.deliver(next, count - next);
    start += count;
  }
}

}  // namespace sluice::clickhouse_sink
