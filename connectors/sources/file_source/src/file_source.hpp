// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/binding.hpp>
#include <sluice/connector/resource_check.hpp>
#include <sluice/plugin.hpp>
#include <sluice/split_source.hpp>

#include "all_folders.hpp"
#include "connectors/lib/readers/survey/survey.hpp"
#include "file_set.hpp"
#include "reading/block_writer.hpp"
#include "shared_watch.hpp"

namespace sluice::file_source {

class FileReader;

enum class StartFrom : std::uint8_t { kEarliest, kLatest };

constexpr auto enum_names(StartFrom) {
  return std::to_array<EnumName<StartFrom>>({{"earliest", StartFrom::kEarliest}, {"latest", StartFrom::kLatest}});
}

struct FileSourceConfig {
  std::vector<std::string> paths;
  std::vector<std::string> exclude;
  StartFrom start_from = StartFrom::kEarliest;
  Duration ignore_older{0};
  std::string encoding;
  readers::Compression compression = readers::Compression::kNone;
  std::string partial_line_wait;
  readers::MultilineConfig multiline;
  readers::FileFormat format = readers::FileFormat::kLines;
  bool detect_format = true;
  readers::CsvOptions csv;
  DockerConfig docker;
  std::string array_field;
  bool detect_tables = false;
  bool skip_uploads = false;
  std::string plan_file;
  std::string list_file;
  std::shared_ptr<const readers::InputList> list;
  Size max_line_bytes;
  readers::LongLine long_line = readers::LongLine::kCut;
  Duration rotated_wait{0};
  std::uint32_t max_files = 0;
  bool split_by_folder = false;
  bool include_metadata = true;
  bool include_timestamp = false;

  static void bind(Binding<FileSourceConfig>& b);
  void validate() const;
};

// The action `survey` on the files that the options select.
[[nodiscard]] std::string survey_files(const FileSetOptions& options, std::string_view arguments, const std::stop_token& stop);

// Says what is read side by side: all files as one whole, or the files of each folder by themselves. A FileReader does the rest.
class FileSource final : public SplitSource {
 public:
  using Config = FileSourceConfig;
  static constexpr Descriptor kDescriptor{.id = "file_source",
                                          .summary = "Tails files across rotation and stores each line exactly once",
                                          .max_batches_in_flight = 4,
                                          .state_version = kStateVersion,
                                          .node_local = true,
                                          .bulk = true,
                                          .records = {.kind = RecordKind::kObjects}};
  static constexpr std::array kActions{readers::kSurvey, kCheckOpenResources};

  FileSource(Config config, Context& context);

  [[nodiscard]] static std::string migrate_state(std::uint32_t from_version, std::string_view state);
  [[nodiscard]] static std::string act_detached(const Config& config, Context& context, const ActionRequest& request);
  [[nodiscard]] std::string act(const ActionRequest& request);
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
  BlockWriter blocks_;
  std::set<FileReader*> readers_;
  std::stop_callback<std::function<void()>> on_cancel_;
  SourceState before_;  // from when all files were one whole
  Folders folders_;
  std::uint64_t next_look_ns_ = 0;
};

}  // namespace sluice::file_source
