// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <filesystem>
#include <functional>
#include <optional>
#include <span>
#include <system_error>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "core/log/read/segment_dump.hpp"
#include "core/partition/compacted_block.hpp"
#include "core/partition/compacted_prefix.hpp"
#include "core/storage/posix_storage.hpp"
#include "runtime/api/http/record_json.hpp"
#include "runtime/app/commands/offline/dumped_transactions.hpp"
#include "runtime/app/commands/offline/log_place.hpp"
#include "runtime/app/commands/offline/offline.hpp"
#include "runtime/app/commands/table.hpp"
#include "runtime/base/time_format.hpp"

namespace sluice::app {

namespace json = boost::json;
namespace fs = std::filesystem;

namespace {

Result<std::vector<fs::path>> segments_under(const fs::path& path) {
  std::error_code error;
  const auto status = fs::status(path, error);
  if (!fs::exists(status)) return fail(Errc::kNotFound, fmt::format("{} does not exist", path.string()));
  if (fs::is_regular_file(status)) return std::vector<fs::path>{path};
  std::vector<fs::path> out;
  for (fs::recursive_directory_iterator it(path, error), end; !error && it != end; it.increment(error)) {
    if (it->path().extension() == ".log" && log::parse_segment_name(it->path().filename().string(), ".log")) out.push_back(it->path());
  }
  if (error) return fail(errno_error(error.value(), "cannot list " + path.string()));
  std::ranges::sort(out);
  if (out.empty()) return fail(Errc::kNotFound, fmt::format("there is no segment file under {}", path.string()));
  return out;
}

std::string damage_of(const log::DumpResult& result) {
  if (result.damage.empty()) return "";
  return fmt::format(", then: {}; {} valid entries follow", result.damage, result.entries_behind);
}

std::string flag_names(const entry::EntryHeader& header) {
  std::string out;
  if (header.has(entry::flag::kMustSync)) out += "sync ";
  if (header.has(entry::flag::kFirstOfSegment)) out += "first ";
  if (header.has(entry::flag::kHasClient)) out += "client ";
  if (header.has(entry::flag::kHasProducer)) out += "producer ";
  if (header.has(entry::flag::kRowBlocks)) out += "blocks ";
  if (header.has(entry::flag::kKafkaBatch)) out += "kafka ";
  if (header.has(entry::flag::kTransactional)) out += "transactional ";
  if (!out.empty()) out.pop_back();
  return out;
}

std::string compression_note(const entry::EntryHeader& header) {
  if (header.codec == entry::Codec::kNone) return "";
  return fmt::format("  {} from {} B", entry::to_string(header.codec), header.uncompressed_bytes);
}

void print_entry(const Console& console, const log::DumpedEntry& dumped) {
  const entry::EntryHeader& header = dumped.view.header();
  const std::uint64_t state_bytes = dumped.view.body().size() - std::min<std::size_t>(header.messages_bytes, dumped.view.body().size());
  if (!console.json()) {
    console.print(fmt::format("{:>12}  op {:<8} view {:<3} {:<15} offsets {}..{}  {:>6} records  {:>10} B  state {} B  {}  {}{}\n",
                              dumped.position, header.op, header.view, entry::to_string(header.kind), header.base_offset,
                              header.next_offset, header.message_count, header.size,
                              header.kind == entry::EntryKind::kMessages ? state_bytes : 0, format_rfc3339(header.base_timestamp),
                              flag_names(header), compression_note(header)));
    return;
  }
  json::object out;
  out["position"] = dumped.position;
  out["op"] = header.op.value();
  out["commit"] = header.commit.value();
  out["view"] = header.view.value();
  out["kind"] = entry::to_string(header.kind);
  out["identity"] = to_hex(header.identity);
  out["parent"] = to_hex(header.parent);
  out["base_offset"] = header.base_offset.value();
  out["next_offset"] = header.next_offset.value();
  out["message_count"] = header.message_count;
  out["size"] = header.size;
  out["messages_bytes"] = header.messages_bytes;
  out["compression"] = entry::to_string(header.codec);
  out["uncompressed_bytes"] = header.codec == entry::Codec::kNone ? header.messages_bytes : header.uncompressed_bytes;
  out["timestamp"] = format_rfc3339(header.base_timestamp);
  out["flags"] = flag_names(header);
  console.print(json::serialize(out) + "\n");
}

void print_segment(const Console& console, const fs::path& file, const log::DumpResult& result) {
  if (!console.json()) {
    const std::string zeros = result.zeros == 0 ? "" : fmt::format(", then {} zeros", result.zeros);
    console.print(fmt::format("{}: {} entries, verified to {} of {} bytes{}{}\n\n", file.string(), result.entries, result.end,
                              result.file_bytes, zeros, damage_of(result)));
    return;
  }
  json::object out;
  out["segment"] = file.string();
  out["group"] = result.page.group.value();
  out["incarnation"] = result.page.incarnation.value();
  out["first_op"] = result.page.first_op.value();
  out["entries"] = result.entries;
  out["verified_bytes"] = result.end;
  out["file_bytes"] = result.file_bytes;
  out["zeros"] = result.zeros;
  out["damage"] = result.damage;
  out["entries_behind_damage"] = result.entries_behind;
  console.print(json::serialize(out) + "\n");
}

// The dump itself reports unreadable files.
void visit_entries(std::span<const fs::path> segments, const std::function<void(const entry::EntryView&)>& visit) {
  for (const fs::path& file : segments) {
    std::ignore = log::dump_segment(storage::posix_storage(), file.string(), [&](const log::DumpedEntry& dumped) {
      visit(dumped.view);
      return true;
    });
  }
}

// What the first pass over a partition's segments finds.
struct SegmentSurvey {
  partition::CompactedPrefix prefix;
  DumpedTransactions transactions;
};

SegmentSurvey survey_segments(std::span<const fs::path> segments) {
  SegmentSurvey survey;
  visit_entries(segments, [&](const entry::EntryView& view) {
    survey.transactions.add(view);
    if (view.header().kind != entry::EntryKind::kPartitionOp || !partition::is_op(view.body(), partition::CompactionOp::kPublish)) return;
    if (auto publish = partition::decode_publish(view.body())) survey.prefix = std::move(publish->prefix);
  });
  if (!survey.transactions.has_open_records()) return survey;
  // The dump of a single file needs the ends in the files after it.
  const fs::path last = fs::absolute(segments.back());
  for (const fs::path& file : segments_under(last.parent_path()).value_or(std::vector<fs::path>())) {
    if (file > last && file.parent_path() == last.parent_path())
      visit_entries({&file, 1}, [&](const entry::EntryView& view) { survey.transactions.add(view); });
  }
  return survey;
}

// Prints the records that survived a partition's last compaction, which precede its batches in offset order. Advances `from` past them.
Result<void> print_compacted(const Console& console, std::span<const fs::path> segments, const partition::CompactedPrefix& prefix,
                             Offset& from) {
  const auto blocks = prefix.blocks_from(from);
  const Offset first = std::exchange(from, std::max(from, prefix.end));
  if (blocks.empty()) return {};
  std::size_t printed = 0;
  visit_entries(segments, [&](const entry::EntryView& op) {
    if (!std::ranges::binary_search(blocks, op.header().op, {}, &partition::PrefixBlock::op)) return;
    const auto block = partition::decode_block(op.body());
    if (!block) return;
    ++printed;
    for (const entry::PositionedRecord& found : block->records) {
      if (found.offset >= first) console.print(http::record_to_json(found.record) + "\n");
    }
  });
  if (printed == blocks.size()) return {};
  return fail(Errc::kNotFound, fmt::format("{}: {} of {} blocks of compacted records are corrupt or deleted",
                                           segments.front().parent_path().string(), blocks.size() - printed, blocks.size()));
}

// These two return false if they report corruption.
bool print_entries(const Console& console, std::span<const fs::path> segments) {
  bool sound = true;
  for (const fs::path& file : segments) {
    const auto result = log::dump_segment(storage::posix_storage(), file.string(), [&](const log::DumpedEntry& dumped) {
      print_entry(console, dumped);
      return true;
    });
    if (result) print_segment(console, file, *result);
    if (!result) console.report(result.error());
    sound = sound && result && result->damage.empty();
  }
  return sound;
}

bool print_committed_records(const Console& console, std::span<const fs::path> segments, Offset from) {
  bool sound = true;
  const auto check = [&](const auto& result) {
    if (!result) console.report(result.error());
    sound = sound && result.has_value();
  };
  const SegmentSurvey survey = survey_segments(segments);
  check(print_compacted(console, segments, survey.prefix, from));
  std::uint64_t undecided = 0;
  for (const fs::path& file : segments) {
    const auto result = log::dump_segment(storage::posix_storage(), file.string(), [&](const log::DumpedEntry& dumped) {
      const DumpedTransactions::Outcome outcome = survey.transactions.outcome_of(dumped.view.header());
      check(log::visit_records(dumped.view, from, [&](const RecordView& record) {
        if (outcome == DumpedTransactions::Outcome::kCommitted) console.print(http::record_to_json(record) + "\n");
        if (outcome == DumpedTransactions::Outcome::kUnknown) ++undecided;
      }));
      return true;
    });
    check(result);
    if (!result || result->damage.empty()) continue;
    sound = false;
    console.warn(fmt::format("{}: verified to {} of {} bytes{}", file.string(), result->end, result->file_bytes, damage_of(*result)));
  }
  if (undecided != 0) {
    console.warn(fmt::format("{}: left out {} record(s) of Kafka transactions that are open, or whose end is not readable",
                             segments.front().parent_path().string(), undecided));
  }
  return sound;
}

}  // namespace

Result<ExitCode> log_dump(const Console& console, const LogDump& dump) {
  SLUICE_TRY(const auto lock, lock_directory_of(dump.path));
  SLUICE_TRY(const auto segments, segments_under(dump.path));
  bool sound = true;
  for (auto at = segments.begin(); at != segments.end();) {
    const auto end = std::find_if(at, segments.end(), [&](const fs::path& next) { return next.parent_path() != at->parent_path(); });
    const std::span<const fs::path> directory(std::exchange(at, end), end);
    sound =
        (dump.records ? print_committed_records(console, directory, Offset(dump.from_offset)) : print_entries(console, directory)) && sound;
  }
  return sound ? ExitCode::kOk : ExitCode::kFailure;
}

}  // namespace sluice::app
