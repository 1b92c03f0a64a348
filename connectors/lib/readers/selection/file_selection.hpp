// SPDX-License-Identifier: Apache-2.0
// Chooses what a load reads of its inputs, and lists what its table then has. The readers' README describes the argument `files`.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include <sluice/json_document.hpp>

#include "connectors/lib/readers/selection/known_files.hpp"
#include "connectors/lib/readers/survey/file_survey.hpp"

namespace sluice::readers {

// Whether the survey's `arguments` ask for the files that no pattern matches, because they may be rotated.
[[nodiscard]] bool wants_rotated_files(std::string_view arguments);
// The survey's result for the argument `lists_versions`: a digest that changes with any of the inputs.
[[nodiscard]] std::string list_versions(const std::vector<SurveyInput>& inputs);
// Whether a file that is being written has at most its header, so that its columns are still unknown.
[[nodiscard]] bool has_no_row_yet(const SurveyInput& input);

class FileSelection {
 public:
  // Without `arguments`, every input is read and nothing is listed. `rules` must outlive the selection.
  FileSelection(JsonValue arguments, const SurveyRules& rules);

  // Returns the inputs to survey, in the order of the load. They are valid as long as the selection.
  [[nodiscard]] std::vector<SurveyInput> select(std::vector<SurveyInput> inputs, const std::stop_token& stop);
  // Calls `survey` for the selected input with this index, unless it has to wait. A fault ends the survey, or only holds the input back.
  // `header_line` is 0 unless an earlier load of the file has found it.
  void add(std::size_t index, const std::function<SurveyedFile(std::uint32_t header_line)>& survey);
  // The JSON of the Problem that has ended the survey, or "".
  [[nodiscard]] const std::string& problem() const { return problem_; }
  // Lets the earlier loads decide what the inputs leave open, and writes the list.
  // Returns the JSON of the member `selection` of the survey's result, or "".
  [[nodiscard]] std::string finish(Conventions& conventions);

 private:
  enum class Mode : std::uint8_t { kOff, kAll, kNew, kFollow };
  struct File {
    SurveyInput input;
    std::string path;        // in the ledger
    std::string name;        // below the source's directory
    std::size_t number = 0;  // among the inputs
    FileMatch match = {};
    bool is_left_out = false;
    std::string copy = {};  // of its new rows
    bool has_rest = false;
    std::optional<ContentDigest> digest = {};  // while it is surveyed, or of a copy
    bool is_hashed = false;
    std::optional<KnownFile> loaded = {};
  };

  [[nodiscard]] bool skips_known() const { return mode_ >= Mode::kNew; }
  // Runs `work`. Returns false if the file has a fault.
  bool attempt(File& file, const std::function<void()>& work);
  [[nodiscard]] bool must_wait(const File& file) const;
  void match_by_path(File& file);
  void match_by_content(File& file);
  // For a file that has neither the inode nor the name of its entry. The evidence is weaker, so the other files choose first.
  void match_by_new_place(File& file);
  [[nodiscard]] bool is_copy_of_other(const File& file) const;
  [[nodiscard]] std::optional<SurveyInput> part_to_load(File& file);
  void note_change(const File& file);
  void record(File& file, const SurveyedFile& surveyed);
  [[nodiscard]] KnownFile entry_for(const File& file, KnownFile entry) const;
  void write_list(const Conventions& conventions) const;

  const SurveyRules& rules_;
  Mode mode_;
  bool upserts_;
  std::string directory_;
  std::string root_;
  std::string origin_;
  std::string source_;
  KnownFiles known_;
  std::vector<File> files_;
  std::map<std::string_view, const File*> by_path_;
  std::vector<File*> selected_;
  std::set<std::string_view> held_logs_;  // by unrotated name
  const File* first_held_ = nullptr;
  std::vector<std::string> held_;  // the JSON of each Problem
  std::vector<std::string> notes_;
  std::string problem_;
};

}  // namespace sluice::readers
