// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/binding.hpp>
#include <sluice/plugin.hpp>
#include <sluice/split_source.hpp>

#include "all_folders.hpp"
#include "file_set.hpp"
#include "shared_watch.hpp"

namespace sluice::file_source {

constexpr auto enum_names(LongLine) {
  return std::to_array<EnumName<LongLine>>({{"cut", LongLine::kCut}, {"skip", LongLine::kSkip}, {"stop", LongLine::kStop}});
}

enum class StartAt : std::uint8_t { kBeginning, kEnd };

constexpr auto enum_names(StartAt) {
  return std::to_array<EnumName<StartAt>>({{"beginning", StartAt::kBeginning}, {"end", StartAt::kEnd}});
}

enum class FileFormat : std::uint8_t { kLines, kCsv };

constexpr auto enum_names(FileFormat) {
  return std::to_array<EnumName<FileFormat>>({{"lines", FileFormat::kLines}, {"csv", FileFormat::kCsv}});
}

struct CsvConfig {
  std::string delimiter = "auto";
  std::uint32_t header_line = 0;
  std::vector<std::string> columns;
  bool keep_bad_rows = false;

  static void bind(Binding<CsvConfig>& b);
  bool operator==(const CsvConfig&) const = default;
};

struct FileSourceConfig {
  std::vector<std::string> paths;
  std::vector<std::string> exclude;
  StartAt start_at = StartAt::kBeginning;
  std::string encoding;
  bool gzip = false;
  std::string partial_line_wait;
  MultilineConfig multiline;
  FileFormat format = FileFormat::kLines;
  CsvConfig csv;
  Size max_line_bytes;
  LongLine long_line = LongLine::kCut;
  Duration rotated_wait{0};
  std::uint32_t max_files = 0;
  bool split_by_folder = false;

  static void bind(Binding<FileSourceConfig>& b);
  void validate() const;
};

// Says what is read side by side: all files as one whole, or the files of each folder by themselves. A FileReader does the rest.
class FileSource final : public SplitSource {
 public:
  using Config = FileSourceConfig;
  static constexpr Descriptor kDescriptor{.id = "file_source",
                                          .summary = "Tails files across rotation and stores each line exactly once",
                                          .max_batches_in_flight = 4,
                                          .state_version = kStateVersion,
                                          .node_local = true,
                                          .bulk = true};

  FileSource(Config config, Context& context);

  [[nodiscard]] static std::string migrate_state(std::uint32_t from_version, std::string_view state);
  void open(std::optional<std::string_view> state) override;
  [[nodiscard]] std::vector<std::string> splits() override;
  [[nodiscard]] std::unique_ptr<SplitReader> read_split(const Split& split) override;
  void idle(std::uint64_t wait_until_ns) override;

 private:
  // By the names of their splits.
  using Folders = std::map<std::string, std::string, std::less<>>;
  [[nodiscard]] Folders find_folders();

  Config config_;
  FileSetOptions options_;
  Context& context_;
  AllFolders all_;
  SharedWatch watch_;
  std::stop_callback<std::function<void()>> on_cancel_;
  SourceState before_;  // from when all files were one whole
  Folders folders_;
  std::uint64_t next_look_ns_ = 0;
};

}  // namespace sluice::file_source
