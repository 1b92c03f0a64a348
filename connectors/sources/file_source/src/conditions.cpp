// SPDX-License-Identifier: Apache-2.0
#include "conditions.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "connectors/lib/readers/detection.hpp"
#include "connectors/lib/readers/selection/uploads.hpp"

namespace sluice::file_source {
namespace {

constexpr std::size_t kConditionsPerCode = 8;

}  // namespace

void Conditions::add(Condition condition) {
  if (condition.severity == Severity::kError) ++errors_;
  Group& group = groups_[{condition.code, condition.severity}];
  if (group.kept.size() < kConditionsPerCode) {
    group.kept.push_back(std::move(condition));
  } else {
    ++group.omitted;
  }
}

std::vector<Condition> Conditions::list() const {
  std::vector<Condition> all;
  for (const auto& [key, group] : groups_) {
    all.insert(all.end(), group.kept.begin(), group.kept.end());
    if (group.omitted > 0) all.back().text += fmt::format(" (and {} more like this)", group.omitted);
  }
  return all;
}

void Conditions::add_unreadable(const std::string& path, const std::string& reason) {
  add({"file.unreadable", path, Severity::kError, reason, "Check that the daemon's user can read it, or add it to `exclude`."});
}

void Conditions::add_read_error(const TrackedFile& file) {
  if (!file.bad_content()) return add_unreadable(file.path(), file.error());
  const char* hint = "Reading continues when the file changes. Correct, replace or delete it, or choose another `format`.";
  if (file.bad_content() == readers::ReadError::Cause::kCsv) {
    hint = "Correct the file or the csv settings. With csv.keep_bad_rows = true, malformed rows are delivered as text.";
  } else if (file.bad_content() == readers::ReadError::Cause::kBinary) {
    hint = "Add it to `exclude`. Avro containers need format = \"avro\". encoding = \"binary\" splits any bytes at LF.";
  }
  add({"file.unreadable", file.path(), Severity::kError, file.error(), hint});
}

void Conditions::add_problems(const Listing& listing) {
  for (const auto& [path, reason] : listing.problems) add_unreadable(path, reason);
  for (const auto& [path, table] : listing.tables) add({"file.unreadable", path, Severity::kError, table.problem(), table.cure()});
  for (const std::string& path : listing.uploads) {
    add({"file.upload", path, Severity::kInfo, fmt::format("{} is skipped: {}", path, readers::as_skipped_upload(path).unreadable),
         "It is read under its final name. To read it now, set `skip_uploads = false`."});
  }
}

void Conditions::add_unmatched(const Listing& listing, bool follows_files) {
  for (const auto& [pattern, directory_exists, awaits_containers] : listing.unmatched) {
    if (awaits_containers) {
      add({"file.no_match", pattern, Severity::kInfo, "no container has a log that matches " + pattern,
           "Logs are read as soon as they appear."});
    } else if (directory_exists) {
      // A pattern for rotated files has no match before the first rotation.
      add({"file.no_match", pattern, listing.files.empty() && !follows_files ? Severity::kWarning : Severity::kInfo,
           "no file matches " + pattern,
           "Files are read as soon as they appear. If they exist, check `paths` and `exclude`; a directory needs a trailing /*."});
    } else {
      add({"file.no_match", pattern, Severity::kWarning,
           fmt::format("no file matches {}: the directory {} does not exist", pattern, directory_of(pattern)),
           "Check `paths`. Under systemd, PrivateTmp hides /tmp and ProtectHome hides /home."});
    }
  }
}

void Conditions::add_unread_containers(const Listing& listing, const DockerConfig& docker) {
  for (const std::string& directory : listing.directories) {
    if (std::optional<Condition> warning = docker.check_driver(directory)) add(*std::move(warning));
  }
}

void Conditions::add_partial_line(const TrackedFile& file, const TailOptions& options) {
  if (file.has_abandoned_end()) {
    return add({"file.partial_line", file.path(), Severity::kError,
                fmt::format("the last {} bytes of {} were not read, because they are incomplete", file.partial_line_bytes(), file.path()),
                "Complete the file, or set partial_line_wait to a duration."});
  }
  std::optional<std::uint64_t> wait_ns = options.partial_line_wait_ns;
  const bool by_rotation = file.is_rotated() && options.rotated_wait_ns < wait_ns.value_or(UINT64_MAX);
  if (by_rotation) wait_ns = options.rotated_wait_ns;
  const std::string otherwise = wait_ns ? fmt::format("has been unmodified for {} ({})", format_duration(Duration(*wait_ns / 1'000'000)),
                                                      by_rotation ? "rotated_wait" : "partial_line_wait")
                                        : "is rotated (partial_line_wait is \"never\")";
  if (!file.is_line_based()) {
    return add({"file.partial_line", file.path(), Severity::kInfo,
                fmt::format("{} is incomplete; its last {} bytes are waiting for the rest", file.path(), file.partial_line_bytes()),
                "It is read as it is, or reported as truncated, if the file " + otherwise + "."});
  }
  add({"file.partial_line", file.path(), Severity::kInfo,
       fmt::format("the last line of {} ({} bytes) is waiting for its newline", file.path(), file.partial_line_bytes()),
       "It is delivered when the newline arrives or the file " + otherwise + "."});
}

Condition compressed_condition(const FoundFile& file, std::string_view format) {
  if (format == "zip" && readers::is_workbook_extension(readers::format_extension(file.path))) {
    return {"file.compressed", file.path, Severity::kWarning, fmt::format("{} is a workbook, which only `sluice copy` reads", file.path),
            "Load it with `sluice copy`, save it as CSV, or add it to `exclude`."};
  }
  return {"file.compressed", file.path, file.name.numbered ? Severity::kInfo : Severity::kWarning,
          fmt::format("{} is skipped because it is compressed ({})", file.path, format),
          format == "gzip" || format == "zstd" ? "Set `compression = \"auto\"` to read it, or add it to `exclude`."
                                               : "Decompress it, or add it to `exclude`."};
}

Condition bad_gzip_condition(const std::string& path, const GzipError& error) {
  return {"file.bad_gzip", path, error.cause() == GzipError::Cause::kTruncated ? Severity::kWarning : Severity::kError,
          fmt::format("cannot read {}: {}", path, error.what()), "It is read once it is complete and passes `gzip -t` or `zstd -t`."};
}

Condition too_many_files_condition(const std::string& path, std::size_t limit) {
  return {"file.too_many_files", path, Severity::kError, fmt::format("{} is not read because {} files are already tracked", path, limit),
          "Remove files that have been read, narrow `paths`, or set `split_by_folder = true`."};
}

Condition sink_output_condition(const std::string& path) {
  return {"file.sink_output", path, Severity::kWarning, path + " is the output of a file_sink",
          "If that sink consumes this source's topic, the records loop until the disk is full. Add the file to `exclude`."};
}

}  // namespace sluice::file_source
