// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "connectors/lib/containers/unpack.hpp"
#include "file_source.hpp"

namespace sluice::file_source {
namespace {

// The matching files. With `directory`, each archive and workbook is replaced by its content, which is unpacked there.
std::vector<readers::SurveyInput> list_inputs(const FileSetOptions& options, const std::string& directory, const std::stop_token& stop) {
  const PathPatterns patterns(options.paths, options.exclude, options.tail.scan);
  const Listing listing = patterns.list();
  Conditions conditions;
  conditions.add_problems(listing);
  for (const Condition& condition : conditions.list()) {
    if (condition.severity == Severity::kError) throw FatalError(condition.code, condition.text, {.hint = condition.hint});
  }
  const readers::InputList* const list = options.tail.scan.list.get();
  std::vector<readers::SurveyInput> inputs;
  for (const auto& [id, file] : listing.files) {
    try {
      if (!directory.empty() && containers::unpack(file.path, directory, inputs, stop)) continue;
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
  return inputs;
}

}  // namespace

std::string survey_files(const FileSetOptions& options, std::string_view arguments, const std::stop_token& stop) {
  JsonDocument document;
  std::vector<readers::SurveyInput> inputs = list_inputs(options, std::string(document.parse(arguments)["unpack_directory"].text()), stop);
  for (const readers::SurveyInput& input : inputs) options.tail.partition_types->observe(input.shown);
  // Only the file that is being surveyed is open.
  FileHandle handle;
  std::string opened;
  std::string chunk(kChunkBytes, '\0');
  for (readers::SurveyInput& input : inputs) {
    input.read = [&, path = input.path](std::uint64_t offset, std::uint64_t limit) {
      if (opened != path) handle = open_for_reading(path);
      opened = path;
      const std::size_t size = read_at(handle, path, chunk.data(), std::min<std::uint64_t>(limit, chunk.size()), offset);
      if (size == 0) throw std::runtime_error("it was truncated while it was read");
      return std::string_view(chunk.data(), size);
    };
    if (input.size > 0 && is_sink_position(input.path, input.path.ends_with(".position") ? input.read(0, kChunkBytes) : "")) input.size = 0;
    input.name = real_path(input.path);
    input.partitions = options.tail.partition_types->columns_of(input.shown);
    input.compression = options.compression;
  }
  return readers::survey(std::move(inputs), options.tail.scan, arguments, stop);
}

}  // namespace sluice::file_source
