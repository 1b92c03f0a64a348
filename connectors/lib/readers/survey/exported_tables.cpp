// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/survey/exported_tables.hpp"

#include <fmt/format.h>

#include <optional>

namespace sluice::readers {
namespace {

struct ExportedFile {
  std::string_view directory;  // without its `name=value` levels
  std::string_view topic;
};

// Removes the last part of `text`, and returns it.
std::string_view take_last_part(std::string_view& text, char separator) {
  const std::size_t start = text.rfind(separator) + 1;
  const std::string_view part = text.substr(start);
  text = text.substr(0, start == 0 ? 0 : start - 1);
  return part;
}

// The sink names a file TOPIC-PARTITION-HASH-FIRST-LAST.EXTENSION.
std::optional<ExportedFile> as_exported_file(std::string_view path) {
  constexpr std::size_t kFirstOffsetDigits = 20;
  constexpr std::size_t kIdentityDigits = 16;
  std::string_view name = take_last_part(path, '/');
  take_last_part(name, '-');
  if (take_last_part(name, '-').size() != kFirstOffsetDigits || take_last_part(name, '-').size() != kIdentityDigits) return std::nullopt;
  take_last_part(name, '-');
  while (path.find('=', path.rfind('/') + 1) != std::string_view::npos) take_last_part(path, '/');
  return ExportedFile{path, name};
}

}  // namespace

std::string find_several_tables(const std::vector<SurveyInput>& inputs) {
  std::optional<ExportedFile> first;
  for (const SurveyInput& input : inputs) {
    const std::optional<ExportedFile> file = as_exported_file(input.shown);
    if (!first) first = file;
    // Every copy of files has the topic `records`.
    if (!file || file->directory == first->directory || (file->topic == first->topic && file->topic != "records")) continue;
    return fmt::format(
        "the directory holds several tables, such as {} and {}. Copy each by itself, or merge them with a quoted pattern that ends with "
        "/**",
        first->directory, file->directory);
  }
  return {};
}

}  // namespace sluice::readers
