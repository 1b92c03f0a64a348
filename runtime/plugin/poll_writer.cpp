// SPDX-License-Identifier: Apache-2.0
#include "runtime/plugin/poll_writer.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include <fmt/format.h>
#include <sluice/abi/blocks.h>
#include <sluice/abi/poll_options.h>
#include <sluice/abi/rejection.h>
#include <sluice/blocks/block.hpp>

#include "runtime/base/text.hpp"

namespace sluice::plugin {

namespace {

// Nothing that a source holds in memory is larger: such a length was never set. What is shorter is read as a whole, for its hash, even if
// it is above max_record_bytes.
constexpr std::uint64_t kPartBytesMax = 1ULL << 30;

constexpr std::uint16_t kSourceFlags = SLUICE_RECORD_HAS_KEY | SLUICE_RECORD_HAS_PAYLOAD | SLUICE_RECORD_IS_REJECTED;

bool has_length_without_bytes(sluice_bytes bytes) {
  return bytes.ptr == nullptr && bytes.len > 0;
}

Bytes bytes_of(sluice_bytes bytes) {
  return {reinterpret_cast<const std::byte*>(bytes.ptr), bytes.len};
}

Outcome unencodable(std::string_view code, std::string text) {
  Outcome outcome;
  outcome.outcome_class = OutcomeClass::kPermanent;
  outcome.scope = Scope::kRecord;
  outcome.code = code;
  outcome.text = std::move(text);
  return outcome;
}

Outcome rejection_outcome(sluice_bytes reason, const std::vector<std::string>& secrets) {
  constexpr std::string_view kCode = "record.rejected";
  sluice_outcome why{};
  why.struct_size = sizeof why;
  why.outcome_class = SLUICE_CLASS_PERMANENT;
  why.scope = SLUICE_SCOPE_RECORD;
  why.code = {kCode.data(), kCode.size()};
  why.text = {reinterpret_cast<const char*>(reason.ptr), reason.len};
  return read_outcome(&why, secrets);
}

}  // namespace

PollWriter::PollWriter(const PollRequest& request, RecordSink& records, const InstanceOptions& options,
                       const std::vector<std::string>& secrets, const HostSplits* splits)
    : request_(request), records_(records), options_(options), secrets_(secrets), splits_(splits) {
  if (splits == nullptr) report_.split = kWholeOrigin;
  writer_.struct_size = sizeof writer_;
  writer_.host_data = this;
  writer_.append = &PollWriter::on_append;
  writer_.set_state = &PollWriter::on_set_state;
  writer_.fail = &PollWriter::on_fail;
}

std::int32_t PollWriter::blame(std::string text) {
  if (!violation_) violation_ = contract_violation(std::move(text));
  return SLUICE_APPEND_INVALID;
}

sluice_status PollWriter::begin_split(sluice_text raw) noexcept {
  const auto name = read_text(raw);
  if (name && splits_ != nullptr && !report_.split && splits_->names().contains(*name)) {
    report_.split = *name;
    return SLUICE_OK;
  }
  (void)blame(fmt::format("poll began the split '{}', but it is not assigned to this instance or the poll already has a split",
                          clean_text(name.value_or("(null)"), 2 * SLUICE_SPLIT_NAME_MAX_BYTES)));
  return SLUICE_FAILED;
}

sluice_status PollWriter::set_topic(sluice_text topic) noexcept {
  const auto name = read_text(topic);
  if (!name || name->size() > SLUICE_TOPIC_NAME_MAX_BYTES) {
    (void)blame(fmt::format("poll set a topic name that is null or longer than {} bytes", SLUICE_TOPIC_NAME_MAX_BYTES));
    return SLUICE_FAILED;
  }
  topic_ = *name;
  return SLUICE_OK;
}

sluice_status PollWriter::request_result() noexcept {
  if (!report_.state) {
    (void)blame("poll called request_result before set_state");
    return SLUICE_FAILED;
  }
  report_.result_requested = true;
  return SLUICE_OK;
}

bool PollWriter::reject_next(const sluice_source_writer& writer, const sluice_outcome& why) {
  if (writer.append != &PollWriter::on_append) return false;
  auto& self = *static_cast<PollWriter*>(writer.host_data);
  Outcome outcome = read_outcome(&why, self.secrets_);
  if (outcome.scope != Scope::kRecord || outcome.outcome_class != OutcomeClass::kPermanent) return false;
  self.rejection_ = std::move(outcome);
  return true;
}

std::uint64_t PollWriter::max_record_bytes() const {
  constexpr std::uint64_t kHeaderOverhead = 16 * HeadersView::kPrefixBytes;
  return std::max<std::uint64_t>(options_.record_bytes_max, kHeaderOverhead + 1) - kHeaderOverhead;
}

std::string PollWriter::malformed(const sluice_record& record) {
  if (record.struct_size < sizeof(sluice_record)) return "is shorter than the record of this ABI";
  if ((record.flags & ~kSourceFlags) != 0) return "has unknown flags";
  if (has_length_without_bytes(record.key)) return "has a key with a length but no bytes";
  if (has_length_without_bytes(record.payload)) return "has a payload with a length but no bytes";
  if ((record.flags & SLUICE_RECORD_HAS_KEY) == 0 && record.key.len > 0) return "has a key, but its flags say that it has none";
  if ((record.flags & SLUICE_RECORD_HAS_PAYLOAD) == 0 && record.payload.len > 0) return "has a payload, but its flags say that it has none";
  if (record.headers == nullptr && record.header_count > 0) return "has headers with a count but no array";
  if ((record.flags & SLUICE_RECORD_IS_REJECTED) != 0 && record.header_count == 0) return "is rejected, but has no header with the reason";
  for (const auto& [name, part] : {std::pair("key", record.key), std::pair("payload", record.payload)}) {
    if (part.len > kPartBytesMax) return fmt::format("has a {} of {} bytes", name, part.len);
  }
  return {};
}

std::int32_t PollWriter::on_append(void* self, const sluice_record* record, std::uint32_t output, std::int32_t partition) noexcept {
  auto& writer = *static_cast<PollWriter*>(self);
  if (record == nullptr) return writer.blame("poll appended a null record");
  if (!writer.report_.split) return writer.blame("poll appended a record before calling begin_split");
  if (const std::string fault = malformed(*record); !fault.empty()) {
    return writer.blame(fmt::format("record {} of the poll {}", writer.report_.records, fault));
  }
  if (partition < SLUICE_ANY_PARTITION) return writer.blame(fmt::format("poll appended to partition {}", partition));
  return writer.append(*record, output, partition);
}

std::int32_t PollWriter::append(const sluice_record& record, std::uint32_t output, std::int32_t partition) {
  if (report_.full || report_.records >= request_.records_max) {
    report_.full = true;
    return SLUICE_APPEND_FULL;
  }
  if (!route(output)) return SLUICE_APPEND_INVALID;
  std::optional<Outcome> fault = std::exchange(rejection_, std::nullopt);
  headers_.clear();
  for (const sluice_header& header : std::span(record.headers, record.header_count)) {
    const auto name = header.name.ptr == nullptr && header.name.len > 0 ? std::nullopt
                                                                        : std::optional(std::string_view(header.name.ptr, header.name.len));
    if (!name || has_length_without_bytes(header.value)) {
      return blame(fmt::format("record {} of the poll has a header with a length but no bytes", report_.records));
    }
    if ((record.flags & SLUICE_RECORD_IS_REJECTED) != 0 && &header == &record.headers[record.header_count - 1]) {
      fault = rejection_outcome(header.value, secrets_);
      break;
    }
    const Result<void> added = headers_.add(*name, bytes_of(header.value));
    if (!added) {
      fault = unencodable("record.header", added.error().message());
      break;
    }
  }
  RecordView view;
  view.id = {.low = record.id_low, .high = record.id_high};
  if ((record.flags & SLUICE_RECORD_HAS_KEY) != 0) view.key = bytes_of(record.key);
  if ((record.flags & SLUICE_RECORD_HAS_PAYLOAD) != 0) view.payload = bytes_of(record.payload);
  view.origin_timestamp = TimestampUs(record.origin_timestamp_us);
  view.headers = headers_.view();
  view.format = record.format;
  view.schema_id = record.schema_id;

  // Each part is judged alone first: the sum of three garbage lengths may wrap.
  const std::uint64_t limit = options_.record_bytes_max;
  const std::uint64_t headers_bytes = headers_.view().encoded().size();
  const bool too_large =
      record.key.len > limit || record.payload.len > limit || record.key.len + record.payload.len + headers_bytes > limit;
  if (too_large && !fault) fault = unencodable("record.too_large", fmt::format("the record is larger than {} bytes", limit));
  if (fault) return refuse(view, output, *fault);

  const std::uint64_t bytes = record.key.len + record.payload.len + headers_bytes;
  if (report_.records > 0 && held_bytes_ + bytes > request_.bytes_max) {
    report_.full = true;
    return SLUICE_APPEND_FULL;
  }
  std::optional<PartitionIndex> explicit_partition;
  if (partition != SLUICE_ANY_PARTITION) explicit_partition = PartitionIndex(static_cast<std::uint32_t>(partition));
  const std::int32_t answered = answer(records_.append(view, output, explicit_partition), SLUICE_APPEND_OK, output, partition);
  if (answered != SLUICE_APPEND_OK) return answered;
  report_.bytes += bytes;
  held_bytes_ += bytes;
  return answered;
}

bool PollWriter::route(std::uint32_t& output) {
  if (topic_.empty()) return true;
  auto routed = records_.route(output, topic_);
  if (!routed) {
    if (!violation_) violation_ = std::move(routed).error();
    return false;
  }
  output = *routed;
  return true;
}

std::int32_t PollWriter::append_block(sluice_bytes bytes, std::uint32_t output, std::int32_t partition) noexcept {
  if (!report_.split) return blame("poll appended a block before calling begin_split");
  if (has_length_without_bytes(bytes)) return blame("poll appended a block with a length but no bytes");
  if (partition < SLUICE_ANY_PARTITION) return blame(fmt::format("poll appended to partition {}", partition));
  const std::uint64_t rows = blocks::row_count(as_text(bytes_of(bytes)));
  if (!takes_blocks() || rows > request_.records_max || bytes.len > request_.bytes_max) return SLUICE_APPEND_DECLINED;
  report_.full = report_.full || report_.records + rows > request_.records_max || held_bytes_ + bytes.len > request_.bytes_max;
  if (report_.full) return SLUICE_APPEND_FULL;
  blocks::ParseError error{};
  const auto block = blocks::Block::parse(as_text(bytes_of(bytes)), &error);
  if (!block && error == blocks::ParseError::kMalformed) return blame("poll appended a malformed row block");
  if (!block || block->row_bytes_bound() > options_.record_bytes_max) return SLUICE_APPEND_DECLINED;
  if (!route(output)) return SLUICE_APPEND_INVALID;
  std::optional<PartitionIndex> explicit_partition;
  if (partition != SLUICE_ANY_PARTITION) explicit_partition = PartitionIndex(static_cast<std::uint32_t>(partition));
  const auto appended = records_.append_block(*block, output, explicit_partition);
  if (!appended) return SLUICE_APPEND_DECLINED;
  if (*appended != AppendAnswer::kOk) return answer(*appended, SLUICE_APPEND_OK, output, partition);
  report_.records += block->rows();
  report_.bytes += block->record_bytes();
  held_bytes_ += bytes.len;
  return SLUICE_APPEND_OK;
}

std::int32_t PollWriter::refuse(const RecordView& record, std::uint32_t output, const Outcome& why) {
  return answer(records_.refuse(record, output, why), SLUICE_APPEND_TOO_LARGE, output, SLUICE_ANY_PARTITION);
}

std::int32_t PollWriter::answer(AppendAnswer answer, std::int32_t if_taken, std::uint32_t output, std::int32_t partition) {
  switch (answer) {
    case AppendAnswer::kOk:
      ++report_.records;
      return if_taken;
    case AppendAnswer::kFull:
      report_.full = true;
      return SLUICE_APPEND_FULL;
    case AppendAnswer::kInvalid:
      break;
  }
  return blame(fmt::format("poll appended to output {} partition {}, which does not exist", output, partition));
}

sluice_status PollWriter::on_set_state(void* self, sluice_bytes state) noexcept {
  auto& writer = *static_cast<PollWriter*>(self);
  if (!writer.report_.split) {
    (void)writer.blame("poll set a state before calling begin_split");
    return SLUICE_FAILED;
  }
  if (has_length_without_bytes(state)) {
    (void)writer.blame("poll set a state with a length but no bytes");
    return SLUICE_FAILED;
  }
  writer.state_refused_ = state.len > writer.options_.state_bytes_max;
  if (writer.state_refused_) return SLUICE_FAILED;
  const Bytes bytes = bytes_of(state);
  writer.report_.state.emplace(bytes.begin(), bytes.end());
  return SLUICE_OK;
}

void PollWriter::on_fail(void* self, const sluice_outcome* raw) noexcept {
  auto& writer = *static_cast<PollWriter*>(self);
  writer.outcome_ = read_outcome(raw, writer.secrets_);
  Outcome& outcome = *writer.outcome_;
  if (outcome.scope != Scope::kRecord) return;
  // A failed poll has no record to blame. Plugins built with an earlier SDK pass such errors on unchanged.
  outcome.scope = Scope::kConnector;
  if (outcome.outcome_class == OutcomeClass::kPermanent || outcome.outcome_class == OutcomeClass::kAmbiguous) {
    outcome.outcome_class = OutcomeClass::kTransient;
  }
}

PollReport PollWriter::finish(std::optional<Outcome> failure) {
  if (!violation_ && !failure && state_refused_) {
    (void)blame(fmt::format("poll set a state of more than {} bytes and ignored the error", options_.state_bytes_max));
  }
  report_.failure = violation_ ? std::move(violation_) : std::move(failure);
  if (report_.failure) report_.state.reset();
  return std::move(report_);
}

}  // namespace sluice::plugin
