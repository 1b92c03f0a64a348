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
#include "connectors/lib/readers/selection/name_dates.hpp"
#include "connectors/lib/readers/survey/file_survey.hpp"

namespace sluice::readers {

// Whether the survey's `arguments` ask for the files that no pattern matches, because they may be rotated.
[[nodiscard]] bool wants_rotated_files(std::string_view arguments);
// The survey's result for the argument `lists_versions`: a digest that changes with any of the inputs, and the skipped `uploads`.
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
    std::string path;         // in the ledger
    std::string name;         // below the source's directory
    std::size_t number = 0;   // among the inputs
    bool is_emptied = false;  // it has an entry, and no bytes
    FileMatch match = {};
    std::vector<KnownFile*> earlier = {};  // the entries of its earlier content, if it has changed
    const File* replaced_with = nullptr;   // the changed file with whose rows its own are deleted, which may be itself
    bool is_reloaded = false;              // all its rows are loaded, although it has a match
    bool is_left_out = false;
    bool is_held = false;
    std::size_t rank = 0;                // in the load
    std::string copy = {};               // of its new rows
    std::string sortable_position = {};  // in an upsert
    bool has_rest = false;
    std::optional<ContentDigest> digest = {};  // while it is surveyed, or of a copy
    bool is_hashed = false;
    std::optional<KnownFile> loaded = {};

    [[nodiscard]] bool is_unknown() const { return match.file == nullptr && !is_left_out; }
    // The entry whose rows stay, while the load adds the rows that follow them.
    [[nodiscard]] const KnownFile* continued() const { return match.grown && !is_reloaded && match.file->rows > 0 ? match.file : nullptr; }
    // Those of `match` and `earlier` that have rows.
    [[nodiscard]] std::vector<KnownFile*> entries() const;
    // The name that orders it in an upsert, without and with regard to its entry.
    [[nodiscard]] std::string own_position() const;
    [[nodiscard]] std::string position() const;
  };
  // For each label of each entry, the file that has claimed the entry, or null.
  using Labelled = std::multimap<std::string_view, File*>;

  [[nodiscard]] bool skips_known() const { return mode_ >= Mode::kNew; }
  // Runs `work`. Returns false if the file has a fault.
  bool attempt(File& file, const std::function<void()>& work);
  void add_note(std::string text);
  void reload(File& file, std::string_view reason);
  [[nodiscard]] bool must_wait(const File& file) const;
  [[nodiscard]] std::string name_below_root(const std::string& path) const;
  void add_files(std::vector<SurveyInput> inputs, const std::stop_token& stop);
  void match_files();
  void match_by_path(File& file);
  void match_by_content(File& file);
  // For a file that has neither the inode nor the name of its entry. The evidence is weaker, so the other files choose first.
  void match_by_new_place(File& file);
  [[nodiscard]] bool is_copy_of_other(const File& file) const;
  void order_files();
  [[nodiscard]] std::optional<SurveyInput> part_to_load(File& file);
  void record(File& file, const SurveyedFile& surveyed);
  [[nodiscard]] KnownFile entry_for(const File& file, KnownFile entry) const;
  // Returns the entries that the file's new one replaces. Adds an entry to `retired` for each whose rows stay without one.
  [[nodiscard]] std::vector<std::uint64_t> replaced_entries(const File& file, std::vector<std::string>& retired) const;
  void write_list(const Conventions& conventions) const;

  // In changed_files.cpp.
  void add_emptied_files();
  // Gives the entries of earlier releases the names that they lack.
  void complete_released_entries();
  // The unclaimed entries of the sheets that the file's workbook no longer has.
  [[nodiscard]] std::vector<KnownFile*> lost_sheets(const File& file) const;
  void match_sheet(File& file);
  // Keeps a rotation that the load does not read from passing for a correction.
  void check_not_rotated(const File& file);
  // An earlier release has made another text of a sheet, so the content does not tell whether an archive has its workbook.
  void check_not_archived(const File& file);
  void find_changed_files();
  [[nodiscard]] bool has_labels(const KnownFile& entry) const;
  // Makes the load delete the file's rows. If it cannot, returns the end of a sentence that says why.
  [[nodiscard]] std::string replace_rows_of(File& changed, const Labelled& labelled);
  void plan_change(File& file, const Labelled& labelled);
  void plan_changes();
  [[nodiscard]] RowLabels labels_after_load(const File& file) const;
  [[nodiscard]] std::string deletions_json() const;

  // In upsert_order.cpp. `replacing` is any file whose rows are deleted.
  [[nodiscard]] bool precedes(std::string_view one, std::string_view other) const;
  void order_upsert();
  void reload_for_upsert(File& file, const File* replacing);
  void note_if_oldest(const File& file);
  void check_newer_files_remain(const File* replacing);

  const SurveyRules& rules_;
  Mode mode_;
  bool upserts_;
  std::string file_column_;    // in snake case; empty without --file-column
  std::string stored_column_;  // as the table spells it; empty if the table lacks it
  std::string directory_;
  std::string root_;
  std::string origin_;
  std::string source_;
  KnownFiles known_;
  std::vector<File> files_;
  std::vector<SurveyInput> rotations_;  // that no pattern matches, unless the load follows
  std::vector<File*> order_;            // of the load
  bool ignores_directories_ = false;
  NameDates name_dates_;
  std::map<std::string_view, const File*> by_path_;
  std::vector<File*> selected_;
  std::vector<const File*> oldest_;       // the selected files whose numbers are lower than those of all before them
  bool is_all_or_nothing_ = false;        // a file is loaded for the sake of another, so none may wait
  std::set<std::string_view> held_logs_;  // by unrotated name
  std::size_t first_held_ = SIZE_MAX;     // a rank
  std::vector<std::string> held_;         // the JSON of each Problem
  std::vector<std::string> notes_;
  std::vector<std::string> uploads_;
  std::string problem_;
};

}  // namespace sluice::readers
