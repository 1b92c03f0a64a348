// SPDX-License-Identifier: Apache-2.0
// Appends records at the offsets that they have in the old cluster.
#include <future>

#include <sluice/base64.hpp>

#include "core/client/answer.hpp"
#include "core/client/imported_records.hpp"
#include "core/metadata/errc.hpp"
#include "core/node/node.hpp"
#include "core/partition/compacted_block.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/modules/kafka_api/import/routes/import_service.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

constexpr std::size_t kImportInflatedBytesMax = 64U << 20;  // of one request

// The entries that continue one partition. Each names its position, so none is stored after one that failed.
class ImportedEntries {
 public:
  ImportedEntries(const ImportPartition& partition, Offset at, std::uint32_t source) : partition_(partition), source_(source), next_(at) {
    start_batch();
  }

  Result<void> add(const entry::PositionedRecord& found) {
    if (found.offset >= next_ && found.offset - base_ >= INT32_MAX) SLUICE_CHECK(skip_to(found.offset));
    RecordView record = found.record;
    record.id = client::ImportedIds(partition_.topic->name, partition_.index).make(found.offset, record.origin_timestamp, source_);
    SLUICE_CHECK(batch_.add_at(found.offset, record));
    next_ = found.offset.next();
    return {};
  }

  // Ends the batch, and covers the offsets up to `offset` with a gap.
  Result<void> skip_to(Offset offset) {
    if (offset < next_) return fail(http::Errc::kBadRequest, fmt::format("next_offset is {}, but the records end at {}", offset, next_));
    if (!batch_.empty()) {
      SLUICE_TRY(entry::EntryDraft draft, std::move(batch_).finish(std::nullopt, partition_.topic->options.compression));
      drafts_.push_back(std::move(draft));
    }
    // The last offset has its own gap, whose size tells it from a power loss.
    if (offset > next_.next()) drafts_.push_back(entry::EntryDraft::imported_gap(next_, offset - 1));
    if (offset > next_) drafts_.push_back(entry::EntryDraft::imported_gap(offset - 1, offset));
    next_ = offset;
    start_batch();
    return {};
  }

  std::vector<entry::EntryDraft> take() { return std::move(drafts_); }

 private:
  void start_batch() {
    base_ = next_;
    batch_ = entry::BatchBuilder();
    batch_.import_at(base_, partition_.topic->options.timestamp_type == metadata::TimestampType::kLogAppendTime);
  }

  ImportPartition partition_;
  std::uint32_t source_;
  Offset base_;
  Offset next_;
  entry::BatchBuilder batch_;
  std::vector<entry::EntryDraft> drafts_;
};

// The steps of one partition's write that are under way.
struct ImportWrite {
  GroupId group{};
  Offset first{};
  std::vector<std::future<Result<void>>> steps{};
  Result<void> outcome{};

  // Returns the completion of a new step.
  auto begin_step() {
    std::promise<Result<void>> done;
    steps.push_back(done.get_future());
    return [done = std::move(done)](const auto& result) mutable { done.set_value(result ? Result<void>() : fail(result.error())); };
  }

  void await(std::chrono::steady_clock::time_point deadline) try {
    for (auto& step : std::exchange(steps, {})) {
      if (outcome && step.wait_until(deadline) != std::future_status::ready) outcome = fail(Errc::kTimeout, "the write timed out");
      if (outcome) outcome = step.get();
    }
  } catch (const std::future_error&) {
    outcome = fail(node::Errc::kStopped, "the node has stopped");
  }
};

Result<void> add_imported_block(ImportedEntries& entries, const std::string& encoded, metadata::FeatureLevel level, std::size_t& inflated) {
  const std::optional<std::string> body = base64_decode(encoded);
  const auto block = partition::decode_block(body ? as_bytes(*body) : Bytes());
  if (!block) return fail(http::Errc::kBadRequest, "the field 'records' is not a base64 block of records: " + block.error().message());
  for (const entry::PositionedRecord& found : block->records) {
    inflated += partition::block_bytes(found.record);
    if (inflated > kImportInflatedBytesMax)
      return fail(http::Errc::kBadRequest, fmt::format("the request decompresses to more than {} bytes", kImportInflatedBytesMax));
    if (level < metadata::FeatureLevel::kRowBlocks &&
        std::ranges::any_of(found.record.headers, is_extended_header_name, &HeaderView::name)) {
      return fail(
          metadata::Errc::kFeatureLevel,
          fmt::format("an empty or long header name, at offset {}, needs feature level 4. Run `sluice cluster upgrade`", found.offset));
    }
    SLUICE_CHECK(entries.add(found));
  }
  return {};
}

Result<void> start_import_write(node::Node& node, const kafka_api::TopicSet& topics, const json::object& fields, ImportWrite& write,
                                std::size_t& inflated) {
  SLUICE_TRY(const ImportPartition partition, ImportPartition::find(topics, fields));
  SLUICE_TRY(const std::uint64_t at, import_number(fields, "offset"));
  SLUICE_TRY(const std::uint64_t next, import_number(fields, "next_offset"));
  SLUICE_TRY(const auto first, http::number_field(fields, "first_offset", 0, next));
  SLUICE_TRY(const auto records, http::string_field(fields, "records"));
  SLUICE_TRY(const auto source, http::number_field(fields, "source", 1, UINT32_MAX));
  ImportedEntries entries(partition, Offset(at), narrow<std::uint32_t>(source.value_or(1)));
  if (records) SLUICE_CHECK(add_imported_block(entries, *records, node.feature_level(), inflated));
  SLUICE_CHECK(entries.skip_to(Offset(next)));
  write.group = partition.group();
  write.first = Offset(first.value_or(0));
  for (entry::EntryDraft& draft : entries.take()) node.append(write.group, {std::move(draft)}, write.begin_step());
  return {};
}

// Moves the partition's first offset up to that of the old cluster, but only over offsets that hold no record.
Result<void> start_import_trim(const ImportService& service, ImportWrite& write) {
  SLUICE_TRY(
      const Offset floor, client::Answer<Offset>::wait(client::kOperationDeadline, [&](auto done) {
        service.node.inspect(write.group, [done = std::move(done)](const Result<node::PartitionView>& view) mutable {
          // A sink would count the skipped offsets as expired records.
          done(!view ? fail(view.error()) : Result<Offset>(view->state->consumers().empty() ? view->first_offset : Offset(UINT64_MAX)));
        });
      }));
  for (Offset at = floor; at < write.first;) {
    SLUICE_TRY(const client::ReadResult read, service.client.read({write.group}, {.from = at, .records_max = 1}));
    if (read.next <= at || (!read.records.empty() && read.records.front().offset < write.first)) return {};
    at = read.next;
  }
  if (floor < write.first) service.node.propose(write.group, partition::Trim{write.first}, write.begin_step());
  return {};
}

}  // namespace

Result<http::Response> import_records(const ImportService& service, const http::Request& request) {
  SLUICE_TRY(const auto body, http::body_object(request, {"writes"}));
  SLUICE_TRY(const auto items, import_items(body, "writes"));
  SLUICE_TRY(const auto topics, service.catalog());
  std::vector<ImportWrite> writes(items.size());
  std::size_t inflated = 0;
  for (std::size_t i = 0; i < items.size(); ++i)
    writes[i].outcome = start_import_write(service.node, *topics, *items[i], writes[i], inflated);
  const auto deadline = std::chrono::steady_clock::now() + client::kOperationDeadline;
  for (ImportWrite& write : writes) {
    write.await(deadline);
    if (write.outcome && write.first > Offset(0)) write.outcome = start_import_trim(service, write);
  }
  ByteVector cluster_id;
  ByteWriter(cluster_id).put(service.node.cluster_id());
  json::array errors;
  for (ImportWrite& write : writes) {
    write.await(deadline);
    errors.push_back(write.outcome ? json::value() : json::value(write.outcome.error().to_string()));
  }
  return http::json_response(json::object{{"errors", std::move(errors)}, {"cluster_id", base64_encode(as_text(cluster_id))}});
}

}  // namespace sluice::app
