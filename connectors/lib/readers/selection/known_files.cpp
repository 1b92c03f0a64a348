// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/selection/known_files.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/outcome.hpp>

#include "connectors/lib/readers/plan/plan.hpp"
#include "connectors/lib/readers/plan/spellings.hpp"

namespace sluice::readers {
namespace {

// An archive's member can have thousands of directories in its name.
constexpr std::size_t kComparedDirectoriesMax = 16;
// Below this size, comparing all of a grown file costs little, and finds an edit that has come with the new rows.
constexpr std::uint64_t kTrustedStartBytesMin = 64U << 20U;

std::uint64_t ledger_number(std::string_view text, int base = 10) {
  std::uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number, base);
  return number;
}

RowLabels read_row_labels(JsonValue details) {
  const std::uint64_t count = std::min(ledger_number(details["count"].text()), static_cast<std::uint64_t>(RowLabels::Count::kAtMost));
  RowLabels labels{.column = std::string(details["column"].text()), .count = static_cast<RowLabels::Count>(count)};
  for (const JsonValue name : details["labels"]) labels.names.emplace(name.text());
  return labels;
}

// The columns are in the order of FileLedger::export_entries().
std::optional<KnownFile> read_known_file(JsonValue row, JsonDocument& document) {
  std::vector<std::string_view> columns;
  for (const JsonValue column : row) columns.push_back(column.text());
  if (columns.size() < 7) return std::nullopt;
  JsonValue details;
  try {
    details = document.parse(columns[6]);
  } catch (const RecordError&) {
    return std::nullopt;
  }
  const auto number = [&](std::string_view name) { return ledger_number(details[name].text()); };
  KnownFile file{.entry = ledger_number(columns[0]),
                 .path = std::string(columns[1]),
                 .bytes = ledger_number(columns[2]),
                 .rows = ledger_number(columns[3]),
                 .digest = ledger_number(columns[4], 16),
                 .loaded_at = std::string(columns[5]),
                 .source = std::string(details["source"].text()),
                 .stamp = std::string(details["stamp"].text()),
                 .identity = std::string(details["identity"].text()),
                 .stored_bytes = number("size"),
                 .modified_us = details["modified"].as_int64().value_or(0),
                 .checkpoint = {number("offset"), ledger_number(details["seed"].text(), 16)},
                 .format = static_cast<FileFormat>(std::min(number("format"), static_cast<std::uint64_t>(FileFormat::kParquet))),
                 .top_lines = number("top_lines"),
                 .date_orders = static_cast<unsigned>(number("orders")) & kAnyOrder,
                 .decimal_separator = static_cast<char>(number("separator")),
                 .labels = read_row_labels(details),
                 .first_name = std::string(details["first_name"].text())};
  return file.checkpoint.offset <= file.bytes ? std::optional(std::move(file)) : std::nullopt;
}

// The end of `path` that has this many slashes.
std::string_view last_components(std::string_view path, std::size_t slashes) {
  for (std::size_t at = path.size(); at > 0; --at) {
    if (path[at - 1] == '/' && slashes-- == 0) return path.substr(at);
  }
  return path;
}

// A member's identity ends with its path in the archive.
Packing packing_of(std::string_view path, std::string_view identity) {
  return {compression_of_name(path), identity.find('/') != std::string_view::npos};
}

// Directories that differ only in their numbers hold the deliveries of different days.
bool is_of_another_day(std::string_view earlier, std::string_view path) {
  std::string one(earlier.substr(0, earlier.rfind('/') + 1));
  std::string other(path.substr(0, path.rfind('/') + 1));
  if (one == other) return false;
  std::erase_if(one, is_ascii_digit);
  std::erase_if(other, is_ascii_digit);
  return one == other;
}

// `candidates` are sorted by their size.
FileMatch longest_match(const SurveyInput& input, const std::vector<KnownFile*>& candidates, ContentDigest digest) {
  FileMatch match;
  ContentDigest matched;
  bool has_more = false;
  auto next = candidates.begin();
  KnownFile* longer = nullptr;  // starts as the input does
  read_content(input, digest.size(), [&](std::string_view chunk) {
    while (!chunk.empty()) {
      has_more = true;
      if (next == candidates.end()) return false;
      const std::string_view part = chunk.substr(0, std::min<std::uint64_t>((*next)->bytes - digest.size(), 32 << 10));
      chunk.remove_prefix(part.size());
      digest.add(part);
      if (digest.size() > 0 && digest.last().offset > 0 && digest.last() == candidates.back()->checkpoint) longer = candidates.back();
      for (; next != candidates.end() && (*next)->bytes == digest.size(); ++next) {
        if ((*next)->digest != digest.value()) continue;
        match.file = *next;
        matched = digest;
        has_more = false;
      }
    }
    return true;
  });
  // A rotation has copied the file, and further rows were loaded from the original before it was truncated.
  if (longer != nullptr && next != candidates.end() && unrotated_name(input.shown) != input.shown && longer->identity != input.identity)
    return {.file = longer};
  if (match.file != nullptr && has_more) match.grown = std::move(matched);
  return match;
}

}  // namespace

std::string_view unrotated_name(std::string_view path) {
  for (const std::string_view suffix : {".gz", ".zst"}) {
    if (path.ends_with(suffix)) path.remove_suffix(suffix.size());
  }
  const std::size_t separator = path.find_first_of("._-", path.find_last_not_of("0123456789._-:T") + 1);
  if (path.find_first_of("0123456789", separator) == std::string_view::npos) return path;
  // The number of "part-0001" or "orders-2026-03-01" follows no extension, and names another file.
  const std::string_view base = path.substr(0, separator);
  return base.find('.', base.rfind('/') + 1) == std::string_view::npos ? path : base;
}

bool keeps_name(std::string_view earlier, std::string_view path) {
  const std::string_view whole = last_components(unrotated_name(earlier), 0);
  const std::string_view stem = whole.substr(0, whole.rfind('.'));
  const std::string_view name = last_components(path, 0);
  const auto is_in_word = [&](std::size_t at) { return at < name.size() && (is_ascii_letter(name[at]) || is_ascii_digit(name[at])); };
  for (std::size_t at = name.find(stem); !stem.empty() && at != std::string_view::npos; at = name.find(stem, at + 1)) {
    if (!is_in_word(at - 1) && !is_in_word(at + stem.size())) return true;
  }
  return false;
}

std::string KnownFile::to_json(const std::vector<std::uint64_t>& replaces) const {
  std::string out;
  JsonWriter json(out);
  json.begin_object().key("file_name").raw(json_quoted(path)).key("bytes").number(bytes).key("row_count").number(rows);
  json.key("digest").string(fmt::format("{:016x}", digest)).key("loaded_at").raw(json_quoted(loaded_at)).key("replaces").begin_array();
  for (const std::uint64_t replaced : replaces) json.number(replaced);
  json.end_array().key("details").begin_object();
  json.key("source").raw(json_quoted(source)).key("stamp").raw(json_quoted(stamp)).key("identity").raw(json_quoted(identity));
  json.key("size").number(stored_bytes).key("modified").number(modified_us).key("offset").number(checkpoint.offset);
  json.key("seed").string(fmt::format("{:x}", checkpoint.seed)).key("format").number(static_cast<int>(format));
  json.key("top_lines").number(top_lines).key("orders").number(date_orders).key("separator").number(decimal_separator);
  json.key("column").raw(json_quoted(labels.column)).key("labels").raw(json_list({labels.names.begin(), labels.names.end()}));
  json.key("count").number(static_cast<int>(labels.count)).key("first_name").raw(json_quoted(first_name));
  json.end_object().end_object();
  return out;
}

KnownFiles::KnownFiles(std::string_view json) {
  JsonDocument document;
  JsonDocument details;
  for (const JsonValue row : document.parse(json)) {
    std::optional<KnownFile> file = read_known_file(row, details);
    if (file && file->bytes == 0) retired_labels_.merge(file->labels.names);
    if (file && file->bytes > 0) files_.push_back(*std::move(file));
  }
  for (KnownFile& file : files_) {
    by_path_.emplace(file.path, &file);
    if (!file.identity.empty()) by_identity_.emplace(file.identity, &file);
    by_unrotated_name_.emplace(unrotated_name(file.path), &file);
    by_content_.emplace(std::pair(file.bytes, file.digest), &file);
    packings_.insert(packing_of(file.path, file.identity));
  }
}

KnownFile* KnownFiles::at(std::string_view path) const {
  const auto found = by_path_.lower_bound(path);
  return found != by_path_.end() && found->first == path ? found->second : nullptr;
}

std::vector<KnownFile*> KnownFiles::with_identity(const SurveyInput& input) const {
  std::vector<KnownFile*> found;
  for (auto [each, end] = by_identity_.equal_range(input.identity); each != end; ++each) found.push_back(each->second);
  return found;
}

// The path and the identity of a sheet are those of its workbook, a slash and its name.
std::vector<KnownFile*> KnownFiles::of_workbook(const SurveyInput& sheet, std::string_view path) const {
  std::vector<KnownFile*> found;
  const auto add = [&](const Index& index, std::string_view key) {
    const std::string_view workbook = key.substr(0, key.rfind('/') + 1);
    for (auto each = index.lower_bound(workbook); !workbook.empty() && each != index.end() && each->first.starts_with(workbook); ++each)
      found.push_back(each->second);
  };
  add(by_path_, path);
  add(by_identity_, sheet.identity);
  std::ranges::sort(found);
  found.erase(std::ranges::unique(found).begin(), found.end());
  return found;
}

std::vector<KnownFile*> KnownFiles::related(const SurveyInput& input, std::string_view path, std::string_view name) {
  const auto slashes = static_cast<std::size_t>(std::ranges::count(name, '/'));
  const auto [names, is_new] = by_name_.try_emplace(slashes);
  for (std::size_t i = 0; is_new && i < files_.size(); ++i)
    names->second.emplace(last_components(unrotated_name(files_[i].path), slashes), &files_[i]);
  std::vector<KnownFile*> found;
  const auto add = [&](const Index& index, std::string_view key) {
    for (auto [each, end] = index.equal_range(key); each != end; ++each) found.push_back(each->second);
  };
  add(names->second, unrotated_name(name));
  add(by_unrotated_name_, unrotated_name(path));
  add(by_identity_, input.identity);
  return found;
}

std::vector<KnownFile*> KnownFiles::above(std::string_view path) const {
  path = unrotated_name(path);
  std::vector<std::size_t> slashes;  // from the end
  for (std::size_t at = path.size(); at > 0 && slashes.size() <= kComparedDirectoriesMax; --at) {
    if (path[at - 1] == '/') slashes.push_back(at - 1);
  }
  std::vector<KnownFile*> found;
  for (std::size_t last = 0; last < slashes.size(); ++last) {
    for (std::size_t first = last + 1; first < slashes.size(); ++first) {
      const std::string shorter = std::string(path.substr(0, slashes[first])).append(path.substr(slashes[last]));
      for (auto [each, end] = by_unrotated_name_.equal_range(shorter); each != end; ++each) found.push_back(each->second);
    }
  }
  return found;
}

std::vector<KnownFile*> KnownFiles::repacked_as(const SurveyInput& input, std::string_view path) const {
  // These checks spare an ordinary new file a further reading.
  const Packing packing = packing_of(path, input.identity);
  if (packings_.size() == packings_.count(packing)) return {};
  const auto sized = by_content_.lower_bound({input.size, 0});
  if (packing.first == Compression::kNone && (sized == by_content_.end() || sized->second->bytes != input.size)) return {};
  const ContentDigest digest = digest_of_start(input, UINT64_MAX);
  std::vector<KnownFile*> found;
  for (auto [each, end] = by_content_.equal_range({digest.size(), digest.value()}); each != end; ++each) {
    const KnownFile& file = *each->second;
    if (packing_of(file.path, file.identity) == packing || is_of_another_day(file.path, path)) continue;
    // gzip and zstd keep a file's time.
    if (keeps_name(file.path, path) || (!input.is_object() && file.modified_us == input.modified_us)) found.push_back(each->second);
  }
  return found;
}

FileMatch KnownFiles::claim(const SurveyInput& input, std::vector<KnownFile*> candidates, bool trusts_start) {
  std::erase_if(candidates, [](const KnownFile* file) { return file->is_claimed; });
  FileMatch match;
  if (const auto same = std::ranges::find(candidates, input.stamp, &KnownFile::stamp); same != candidates.end() && !input.stamp.empty()) {
    match.file = *same;
  } else {
    // An object does not grow, and comparing it takes a download.
    const auto must_differ = [&](const KnownFile* file) {
      return file->stored_bytes != input.size && compression_of_name(file->path) == compression_of_name(input.shown);
    };
    if (input.is_object()) std::erase_if(candidates, must_differ);
    if (candidates.empty()) return {};
    std::ranges::sort(candidates, {}, [](const KnownFile* file) { return std::pair(file->bytes, file->entry); });
    const KnownFile& first = *candidates.front();
    const bool skips_start = trusts_start && candidates.size() == 1 && first.identity == input.identity &&
                             first.stored_bytes < input.size && first.bytes >= kTrustedStartBytesMin;
    match = longest_match(input, candidates, skips_start ? ContentDigest(first.checkpoint) : ContentDigest());
    if (match.grown && (input.is_object() || match.file->format == FileFormat::kParquet)) return {};
  }
  if (match.file != nullptr) match.file->is_claimed = true;
  return match;
}

}  // namespace sluice::readers
