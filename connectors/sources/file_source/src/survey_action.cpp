// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <sys/stat.h>

#include <chrono>
#include <utility>

#include <sluice/json_writer.hpp>

#include "connectors/lib/containers/sheet_choices.hpp"
#include "connectors/lib/containers/unpack.hpp"
#include "connectors/lib/readers/plan/plan.hpp"
#include "connectors/lib/readers/selection/file_selection.hpp"
#include "connectors/lib/readers/selection/uploads.hpp"
#include "file_source.hpp"

namespace sluice::file_source {
namespace {

// A rotation may have moved a file, with rows that are not loaded yet, to a name that no pattern matches.
void add_unmatched_files(const PathPatterns& patterns, const Listing& listing, std::vector<readers::SurveyInput>& inputs) {
  std::set<FileId> seen;
  for (const std::string& directory : listing.directories) {
    for (const DirectoryEntry& entry : try_list_directory(directory)) {
      const std::string path = (directory == "/" ? "" : directory) + '/' + entry.name;
      const std::optional<FileStatus> status = try_status_of_path(path);
      if (!status || !status->regular || listing.files.contains(status->id) || listing.uploads.contains(path) || patterns.is_excluded(path))
        continue;
      if (seen.insert(status->id).second) inputs.push_back({.shown = path, .size = status->size, .path = path, .is_matched = false});
    }
  }
}

// A reused inode has another time of birth. Without that time, only an unchanged file keeps its identity.
std::string identity_of(const FileStatus& status) {
  return fmt::format("{} {}", status.id.inode, status.created_ns != 0 ? status.created_ns : status.modified_ns);
}

// An unpacked file is temporary, so a member goes by its archive or workbook. Empty if that is no longer there.
std::string identity_of_member(const std::string& shown) {
  for (std::size_t end = shown.rfind('/'); end != std::string::npos && end > 0; end = shown.rfind('/', end - 1)) {
    const std::optional<FileStatus> container = try_status_of_path(shown.substr(0, end));
    if (container) return container->regular ? identity_of(*container) + readers::encoded_path(shown.substr(end)) : "";
  }
  return "";
}

// Returns the file's id. `sluice copy` compares the stamp again after the load.
FileId add_version(readers::SurveyInput& input, const TailOptions& options) {
  const FileStatus status = try_status_of_path(input.path).value_or(FileStatus{});
  input.identity = input.is_unpacked ? identity_of_member(input.shown) : "";
  if (input.identity.empty()) input.identity = identity_of(status);
  struct stat facts{};
  if (!input.unreadable.empty() || ::stat(input.path.c_str(), &facts) != 0) return status.id;
  input.size = static_cast<std::uint64_t>(facts.st_size);
  input.stamp = fmt::format("{} {} {}.{}", facts.st_ino, facts.st_size, facts.st_ctim.tv_sec, facts.st_ctim.tv_nsec);
  input.modified_us = status.modified_ns / 1000;
  if (input.is_unpacked) return status.id;
  input.may_grow = [path = input.path, modified_ns = status.modified_ns, wait_ns = options.partial_line_wait_ns] {
    const std::int64_t age_ns = std::chrono::nanoseconds(std::chrono::system_clock::now().time_since_epoch()).count() - modified_ns;
    return !wait_ns || (*wait_ns > 0 && std::cmp_less(age_ns, *wait_ns)) || has_writer(open_for_reading(path));
  };
  return status.id;
}

// The matching files. With `directory`, each archive and workbook is replaced by its content, which is unpacked there.
// `usage_problem` gets an error in the argument `sheets`.
std::vector<readers::SurveyInput> list_inputs(const FileSetOptions& options, std::string_view arguments, std::string& usage_problem,
                                              const std::stop_token& stop) {
  JsonDocument document;
  const JsonValue given = document.parse(arguments);
  const std::string directory(given["unpack_directory"].text());
  std::vector<std::string> sheets;
  for (const JsonValue sheet : given["sheets"]) sheets.emplace_back(sheet.text());
  containers::SheetChoices choices(sheets);
  const readers::InputList* const list = options.tail.scan.list.get();
  // A load skips uploads in every edition.
  readers::Options reading = options.tail.scan;
  reading.skips_uploads = true;
  const PathPatterns patterns(options.paths, options.exclude, std::move(reading));
  const Listing listing = patterns.list();
  Conditions conditions;
  conditions.add_problems(listing);
  for (const Condition& condition : conditions.list()) {
    if (condition.severity == Severity::kError) throw FatalError(condition.code, condition.text, {.hint = condition.hint});
  }
  std::vector<readers::SurveyInput> inputs;
  inputs.reserve(listing.uploads.size() + listing.files.size());
  for (const std::string& path : listing.uploads) inputs.push_back(readers::as_skipped_upload(path));
  for (const auto& [id, file] : listing.files) {
    try {
      if (!directory.empty() && containers::unpack(file.path, directory, inputs, stop, &choices)) continue;
    } catch (const containers::ContainerError& error) {
      throw FatalError("file.unreadable", fmt::format("cannot read {}: {}", file.path, error.what()), {.hint = error.hint()});
    }
    const readers::InputList::Entry* const entry = list != nullptr ? list->find(file.path) : nullptr;
    inputs.push_back({.shown = readers::stable_path(list, file.path),
                      .size = file.status.size,
                      .sheet = entry != nullptr ? entry->sheet : nullptr,
                      .path = file.path,
                      .is_unpacked = entry != nullptr && !entry->name.empty()});
  }
  std::erase_if(inputs, [&](const readers::SurveyInput& input) { return input.is_unpacked && patterns.is_excluded(input.shown); });
  usage_problem = choices.problem(/*adds_files=*/given["skips_unfinished"].as_bool() == true,
                                  [&](const std::string& workbook) { return patterns.is_excluded(workbook); });
  if (readers::wants_rotated_files(arguments)) add_unmatched_files(patterns, listing, inputs);
  std::erase_if(inputs, [](const readers::SurveyInput& input) { return has_container_environment(real_path(input.path)); });
  return inputs;
}

}  // namespace

std::string survey_files(const FileSetOptions& options, std::string_view arguments, const std::stop_token& stop) {
  std::string usage_problem;
  std::vector<readers::SurveyInput> inputs = list_inputs(options, arguments, usage_problem, stop);
  if (!usage_problem.empty()) {
    std::string result;
    JsonWriter(result).begin_object().key("usage_problem").raw(readers::json_quoted(usage_problem)).end_object();
    return result;
  }
  for (const readers::SurveyInput& input : inputs) {
    if (input.is_matched) options.tail.partition_types->observe(input.shown);
  }
  // Only the file that is being surveyed is open.
  FileHandle handle;
  std::string opened;
  std::string chunk(kChunkBytes, '\0');
  for (readers::SurveyInput& input : inputs) {
    input.read = [&, path = input.path, id = add_version(input, options.tail)](std::uint64_t offset, std::uint64_t limit) {
      if (opened != path) {
        opened.clear();
        handle = open_for_reading(path);
        if (status_of(handle, path).id != id) throw std::runtime_error("it was replaced while it was read");
        opened = path;
      }
      const std::size_t size = read_at(handle, path, chunk.data(), std::min<std::uint64_t>(limit, chunk.size()), offset);
      if (size == 0) throw std::runtime_error("it was truncated while it was read");
      return std::string_view(chunk.data(), size);
    };
    if (input.size > 0 && input.is_matched &&
        is_sink_position(input.path, input.path.ends_with(".position") ? input.read(0, kChunkBytes) : ""))
      input.size = 0;
    input.name = real_path(input.path);
    if (input.is_matched) input.partitions = options.tail.partition_types->columns_of(input.shown);
    input.compression = options.compression;
  }
  return readers::survey(std::move(inputs), options.tail.scan, arguments, stop);
}

}  // namespace sluice::file_source
