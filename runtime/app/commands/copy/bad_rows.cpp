// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/bad_rows.hpp"

#include <cerrno>
#include <cstdio>
#include <fstream>
#include <memory>

#include <fnmatch.h>
#include <unistd.h>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/api/http/record_json.hpp"
#include "runtime/app/commands/copy/advice.hpp"
#include "runtime/pipeline/dead_letters/dead_letter.hpp"

namespace sluice::app {
namespace fs = std::filesystem;
namespace {

std::string bad_row_line(const pipeline::DeadLetter& letter, const std::string& table) {
  boost::json::object line{{"row", letter.reason.source.offset.value() + 1}, {"error", in_command_terms(letter.reason.text)}};
  if (!table.empty()) line["table"] = table;
  bool is_json = letter.cuts.empty() && letter.reason.code != "record.invalid_json";
  for (const auto& header : letter.record.headers) is_json = is_json && header.name != "sluice.bad_row";
  if (!is_json || !letter.record.payload) {
    http::put_bytes(line, "text", letter.record.payload);
    return boost::json::serialize(line) + '\n';
  }
  // Parsing the values would round long numbers.
  std::string text = boost::json::serialize(line);
  text.insert(text.size() - 1, fmt::format(R"(,"values":{})", as_text(*letter.record.payload)));
  std::erase_if(text, [](char c) { return c == '\n' || c == '\r'; });
  return text + '\n';
}

bool starts_with_bad_row(const fs::path& file) {
  std::string start(64, '\0');
  std::ifstream(file, std::ios::binary).read(start.data(), std::ssize(start));
  std::erase_if(start, [](char c) { return c >= '0' && c <= '9'; });
  return start.starts_with(R"({"row":,"error":")");
}

}  // namespace

Result<void> check_bad_rows_file(const CopyJob& job) {
  std::error_code ignored;
  const fs::path file = fs::weakly_canonical(fs::absolute(job.options.bad_rows, ignored), ignored);
  std::vector<std::string> used = job.paths;
  if (!job.destination.path.empty()) used.push_back(job.destination.path);
  for (const std::string& path : used) {
    const fs::path resolved = fs::weakly_canonical(path, ignored);
    if (fs::equivalent(path, file, ignored) || fnmatch(resolved.c_str(), file.c_str(), FNM_PATHNAME | FNM_LEADING_DIR) == 0)
      return fail(Errc::kInvalidArgument, "--bad-rows names a file of the source or the destination; choose another path");
  }
  const fs::path written = fs::exists(job.options.bad_rows, ignored) ? job.options.bad_rows : file.parent_path();
  if (fs::is_directory(file, ignored) || access(written.c_str(), W_OK) != 0)
    return fail(Errc::kInvalidArgument, fmt::format("--bad-rows cannot write the file {}", job.options.bad_rows.string()));
  if (fs::is_regular_file(file, ignored) && !fs::is_empty(file, ignored) && !starts_with_bad_row(file)) {
    return fail(Errc::kInvalidArgument,
                fmt::format("--bad-rows would overwrite {}, which is not a file of bad rows; name a new file, such as bad.jsonl",
                            job.options.bad_rows.string()));
  }
  return {};
}

Result<std::uint64_t> write_bad_rows(const store::Store& store, const std::string& sink, const fs::path& path, bool appends,
                                     const std::string& table) {
  SLUICE_TRY(const auto topic, store.topics.describe_topic(pipeline::dead_letter_topic(sink)));
  const client::PartitionInfo& partition = topic.partitions.front();
  const auto close = [](std::FILE* open) { std::fclose(open); };
  const std::unique_ptr<std::FILE, decltype(close)> file(std::fopen(path.c_str(), appends ? "ae" : "we"), close);
  const auto failure = [&] { return fail(errno_error(errno, "cannot write " + path.string())); };
  if (!file) return failure();
  std::uint64_t count = 0;
  std::uint64_t next_row = 0;
  for (Offset next = partition.first_offset; next < partition.next_offset;) {
    SLUICE_TRY(const auto read, store.reader.read(partition.ref, {.from = next}));
    for (const client::LogRecord& stored : read.records) {
      SLUICE_TRY(const pipeline::DeadLetter letter, pipeline::decode_dead_letter(stored.record));
      // A resumed load can reject a row again.
      if (letter.reason.source.offset.value() < next_row) continue;
      next_row = letter.reason.source.offset.value() + 1;
      ++count;
      const std::string line = bad_row_line(letter, table);
      if (std::fwrite(line.data(), 1, line.size(), file.get()) != line.size()) return failure();
    }
    if (read.next <= next) break;
    next = read.next;
  }
  // A pipe or a device cannot be synced.
  if (std::fflush(file.get()) != 0 || (fsync(fileno(file.get())) != 0 && errno != EINVAL)) return failure();
  return count;
}

}  // namespace sluice::app
