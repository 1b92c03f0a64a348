// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/output_name.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "runtime/app/commands/copy/column_names.hpp"

namespace sluice::app {
namespace {

struct OutputExtension {
  std::string_view extension;
  std::string_view format;  // empty if --format must give it
  char delimiter = ',';
};

constexpr auto kOutputExtensions = std::to_array<OutputExtension>({{".csv", "csv"},
                                                                   {".tsv", "csv", '\t'},
                                                                   {".psv", "csv", '|'},
                                                                   {".json", "json"},
                                                                   {".jsonl", "jsonl"},
                                                                   {".ndjson", "jsonl"},
                                                                   {".parquet", "parquet"},
                                                                   {".txt", ""},
                                                                   {".avro", ""}});
constexpr auto kUnwritableCompressions = std::to_array<std::string_view>({".7z", ".br", ".bz2", ".gzip", ".lz4", ".xz", ".zip", ".zstd"});
constexpr std::size_t kOutputExtensionBytesMax = 9;

// The extension in lower case. The ends of `v1.2`, `backup.2026-03-01` and mktemp's names are none.
std::string output_extension(const std::filesystem::path& name) {
  const std::string extension = name_in_lower_case(name.extension().string());
  const bool is_word = extension.size() > 1 && extension.size() <= kOutputExtensionBytesMax &&
                       (extension[1] >= 'a' || extension == ".7z") &&
                       extension.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789", 1) == std::string::npos;
  return is_word ? extension : "";
}

Result<OutputChoice> choose_file(const std::string& shown, std::filesystem::path name, const CopyOptions& options) {
  const auto refuse = [](const std::string& text) { return fail(Errc::kInvalidArgument, text); };
  OutputChoice choice{.is_one_file = true, .format = options.format, .compression = options.compression};
  const std::string last = output_extension(name);
  if (std::ranges::count(kUnwritableCompressions, last) > 0)
    return refuse(fmt::format("cannot write a {} file; end the name with .gz or .zst", last));
  const std::string_view compression = last == ".gz" ? "gzip" : last == ".zst" ? "zstd" : "none";
  if (compression != "none") name.replace_extension();
  const auto* const known = std::ranges::find(kOutputExtensions, output_extension(name), &OutputExtension::extension);
  const std::string_view named = known == kOutputExtensions.end() ? "" : known->format;
  if (known != kOutputExtensions.end()) choice.delimiter = known->delimiter;
  if (choice.format.empty()) choice.format = named;
  if (choice.format.empty())
    return refuse(fmt::format("the name {} does not end with .csv, .tsv, .json, .jsonl or .parquet; pass --format", shown));
  // JSON Lines are often in a .json file.
  if (!named.empty() && named != "json" && named != choice.format)
    return refuse(fmt::format("--format {} contradicts the name {}; it is the format that is written", choice.format, shown));
  if (choice.format == "parquet") {
    if (compression == "none") return choice;
    return refuse(
        fmt::format("Parquet is compressed inside the file; remove {} from the name, and pass --compression {}", last, compression));
  }
  if (named.empty() && compression == "none") return choice;
  if (!options.compression.empty() && options.compression != compression) {
    return refuse(fmt::format("--compression {} contradicts the name {}; the name of a compressed file ends with .gz or .zst",
                              options.compression, shown));
  }
  choice.compression = compression;
  return choice;
}

}  // namespace

Result<OutputChoice> choose_output(const CopyAddress& destination, const CopyOptions& options) {
  const bool prints = options.rest.back() == "-";
  OutputChoice unnamed{.is_one_file = prints,
                       .format = !options.format.empty() ? options.format
                                 : prints                ? "csv"
                                                         : "parquet",
                       .compression = options.compression};
  const bool is_local = destination.kind == CopyAddress::Kind::kLocal;
  std::error_code ignored;
  if (prints || destination.shown.ends_with('/') || (is_local && std::filesystem::is_directory(destination.path, ignored))) return unnamed;
  const std::filesystem::path name = std::filesystem::path(destination.path).filename();
  const std::string extension = output_extension(name);
  const bool is_known = extension == ".gz" || extension == ".zst" || std::ranges::count(kUnwritableCompressions, extension) > 0 ||
                        std::ranges::count(kOutputExtensions, extension, &OutputExtension::extension) > 0;
  const bool is_named_csv = options.format == "csv" && (is_local || !extension.empty());
  if (is_known || is_named_csv || (is_local && std::filesystem::exists(destination.path, ignored)))
    return choose_file(destination.shown, name, options);
  if (extension.empty()) return unnamed;
  return fail(Errc::kInvalidArgument,
              fmt::format("cannot write a {} file; end the name with .csv, .tsv, .json, .jsonl or .parquet, or write {}/ for a directory",
                          extension, destination.shown));
}

}  // namespace sluice::app
