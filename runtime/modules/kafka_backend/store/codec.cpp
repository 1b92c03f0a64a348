// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/store/codec.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include <fmt/format.h>

#include "core/base/parse_number.hpp"
#include "runtime/store/kafka/errc.hpp"

namespace sluice::store::kafka {

namespace {

constexpr std::byte kMetadataVersion{1};
constexpr std::string_view kNumbersVersion = "v1";
constexpr std::size_t kAccountingFields = 6;

std::string encode_after_accounting(const client::Accounting& counts, const Numbers& more) {
  Numbers all{counts.delivered, counts.filtered, counts.skipped, counts.dead_lettered, counts.expired, counts.gap};
  all.insert(all.end(), more.begin(), more.end());
  return encode_numbers(all);
}

client::Accounting leading_accounting(const Numbers& numbers) {
  return {numbers[0], numbers[1], numbers[2], numbers[3], numbers[4], numbers[5]};
}

}  // namespace

RecordMetadata encode_metadata(const RecordView& record) {
  RecordMetadata bytes{kMetadataVersion};
  store_le(&bytes[1], record.id.low);
  store_le(&bytes[9], record.id.high);
  store_le(&bytes[17], record.origin_timestamp.value());
  store_le(&bytes[25], record.format);
  store_le(&bytes[27], record.schema_id);
  return bytes;
}

bool decode_metadata(Bytes bytes, RecordView& record) {
  if (bytes.size() != sizeof(RecordMetadata) || bytes[0] != kMetadataVersion) return false;
  record.id = {load_le<std::uint64_t>(&bytes[1]), load_le<std::uint64_t>(&bytes[9])};
  record.origin_timestamp = TimestampUs(load_le<std::int64_t>(&bytes[17]));
  record.format = load_le<std::uint16_t>(&bytes[25]);
  record.schema_id = load_le<std::uint32_t>(&bytes[27]);
  return true;
}

std::string encode_numbers(const Numbers& numbers) {
  return fmt::format("{} {}", kNumbersVersion, fmt::join(numbers, " "));
}

Result<Numbers> decode_numbers(std::string_view text, std::size_t count_min) {
  if (text.empty()) return Numbers(count_min);
  if (!text.starts_with(kNumbersVersion)) return fail(Errc::kBadMetadata, "a metadata record has an unknown version");
  text.remove_prefix(kNumbersVersion.size());
  Numbers numbers;
  while (text.starts_with(' ')) {
    const std::size_t end = std::min(text.find(' ', 1), text.size());
    const auto number = parse_number<std::uint64_t>(text.substr(1, end - 1));
    if (!number) break;
    numbers.push_back(*number);
    text.remove_prefix(end);
  }
  if (!text.empty() || numbers.size() < count_min) return fail(Errc::kBadMetadata, "a metadata record is malformed");
  return numbers;
}

std::string encode_position(const SinkPosition& stored) {
  const client::GroupPosition& position = stored.position;
  return encode_after_accounting(position.accounting, {position.epoch.value(), position.start_offset.value(), stored.seek_revision});
}

Result<SinkPosition> decode_position(std::string_view text) {
  SLUICE_TRY(const Numbers numbers, decode_numbers(text, kAccountingFields + 3));
  const client::Accounting accounting = leading_accounting(numbers);
  const auto rest = std::span(numbers).subspan(kAccountingFields);
  const Offset start(rest[1]);
  if (start + accounting.sum() < start) return fail(Errc::kBadMetadata, "a stored offset overflows");
  return SinkPosition{{Epoch(rest[0]), start, start + accounting.sum(), accounting}, rest[2]};
}

std::string encode_source(const partition::SourcePosition& source) {
  std::string text = encode_after_accounting(source.forgotten.accounting, {source.forgotten.in, source.epoch.value()});
  if (source.state) text.append("\n").append(as_text(partition::encode_envelope({source.epoch, *source.state})));
  return text;
}

Result<partition::SourcePosition> decode_source(std::string_view text) {
  const std::size_t newline = text.find('\n');
  SLUICE_TRY(const Numbers numbers, decode_numbers(text.substr(0, newline), kAccountingFields + 2));
  partition::SourcePosition source{.epoch = Epoch(numbers[kAccountingFields + 1]),
                                   .forgotten = {numbers[kAccountingFields], leading_accounting(numbers)}};
  if (newline == std::string_view::npos) return source;
  SLUICE_TRY(auto envelope, partition::decode_envelope(as_bytes(text.substr(newline + 1))));
  source.state = std::move(envelope.state);
  return source;
}

}  // namespace sluice::store::kafka
