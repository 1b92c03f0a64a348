// SPDX-License-Identifier: Apache-2.0
#include "file_source.hpp"

namespace sluice::file_source {

std::string survey_files(const FileSetOptions& options, std::string_view arguments, const std::stop_token& stop) {
  const Listing listing = PathPatterns(options.paths, options.exclude, options.tail.scan).list();
  Conditions conditions;
  conditions.add_problems(listing);
  for (const Condition& condition : conditions.list()) {
    if (condition.severity == Severity::kError) throw FatalError(condition.code, condition.text, {.hint = condition.hint});
  }
  for (const auto& [id, file] : listing.files) options.tail.partition_types->observe(file.path);
  // Only the file that is being surveyed is open.
  FileHandle handle;
  const Listing::File* opened = nullptr;
  std::string chunk(kChunkBytes, '\0');
  std::vector<readers::SurveyInput> inputs;
  for (const auto& entry : listing.files) {
    const Listing::File* const file = &entry.second;
    const auto read = [&, file](std::uint64_t offset, std::uint64_t limit) {
      if (std::exchange(opened, file) != file) handle = open_for_reading(file->path);
      const std::size_t size = read_at(handle, file->path, chunk.data(), std::min<std::uint64_t>(limit, chunk.size()), offset);
      if (size == 0) throw std::runtime_error("it was truncated while it was read");
      return std::string_view(chunk.data(), size);
    };
    if (file->status.size == 0 || is_sink_position(file->path, file->path.ends_with(".position") ? read(0, kChunkBytes) : "")) continue;
    inputs.push_back({.name = real_path(file->path),
                      .shown = file->path,
                      .size = file->status.size,
                      .read = read,
                      .partitions = options.tail.partition_types->columns_of(file->path),
                      .compression = options.compression});
  }
  return readers::survey(std::move(inputs), options.tail.scan, arguments, stop);
}

}  // namespace sluice::file_source
