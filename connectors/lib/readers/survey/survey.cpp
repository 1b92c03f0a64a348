// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/survey/survey.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>

#include <sluice/json_writer.hpp>
#include <sluice/os/file_descriptor.hpp>
#include <sluice/values/widening.hpp>

#include "connectors/lib/readers/selection/file_selection.hpp"
#include "connectors/lib/readers/selection/uploads.hpp"
#include "connectors/lib/readers/survey/file_survey.hpp"
#include "connectors/lib/readers/survey/input_tables.hpp"
#include "connectors/lib/readers/survey/problem.hpp"

namespace sluice::readers {
namespace {

constexpr std::chrono::milliseconds kProgressInterval{200};

// Progress is only a courtesy, so errors are ignored. A file with other content is never overwritten.
class ProgressFile {
 public:
  ProgressFile(const std::string& path, std::uint64_t total) : total_(total) {
    if (path.empty()) return;
    file_ = FileDescriptor(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0600));
    std::string old(64, ' ');
    const ssize_t size = ::pread(file_.get(), old.data(), old.size(), 0);
    const bool is_progress = size >= 0 && size < std::ssize(old) && old.find_first_not_of("0123456789 ") == std::string::npos;
    if (!is_progress || ::ftruncate(file_.get(), 0) != 0) file_ = {};
  }

  void report(std::uint64_t bytes) {
    done_ = std::max(done_, bytes);  // so that the text never gets shorter
    const auto now = std::chrono::steady_clock::now();
    if (!file_ || (now < due_ && bytes < total_)) return;
    due_ = now + kProgressInterval;
    const std::string text = fmt::format("{} {}", done_, total_);
    if (::pwrite(file_.get(), text.data(), text.size(), 0) < 0) file_ = {};
  }

 private:
  FileDescriptor file_;
  std::uint64_t total_;
  std::uint64_t done_ = 0;
  std::chrono::steady_clock::time_point due_;
};

// Leaves the survey's result open for further members. `selection` is JSON or "".
void begin_result(std::uint64_t rows, std::uint64_t bad_rows, const std::vector<std::string>& notes, std::string_view selection,
                  JsonWriter& json) {
  json.begin_object().key("rows").number(rows).key("bad_rows").number(bad_rows).key("notes").raw(json_list(notes));
  if (!selection.empty()) json.key("selection").raw(selection);
}

std::string stopped_survey(const std::string& problem) {
  std::string out;
  JsonWriter json(out);
  begin_result(/*rows=*/0, /*bad_rows=*/0, /*notes=*/{}, /*selection=*/"", json);
  json.key("problem").raw(problem).end_object();
  return out;
}

std::string stopped_survey(const Problem& problem, const std::string& file) {
  return stopped_survey(problem.to_json(file));
}

// The records of an input that is no table. It stops counting at a long line or a change of format.
std::uint64_t count_plain_records(const SurveyInput& input, const Options& options) {
  struct Counter final : Consumer {
    std::uint64_t count = 0;
    bool consume(const Record& /*record*/) override {
      ++count;
      return true;
    }
  } counter;
  InputBytes bytes(input);
  Reader reader(options, input.name);
  for (std::string_view chunk = bytes.next(); !chunk.empty(); chunk = bytes.next()) {
    reader.feed(chunk);
    if (reader.drain(counter) != Step::kMore) return counter.count + 1;
  }
  (void)reader.flush({.end = true, .groups = true}, counter);
  return counter.count;
}

// The sheets of several workbooks often have one name.
std::string name_in_notes(const SurveyInput& input) {
  const std::size_t slash = input.shown.rfind('/');
  if (!input.sheet || slash == std::string::npos) return without_directory(input.shown);
  return without_directory(input.shown.substr(0, slash)) + input.shown.substr(slash);
}

class TableSurvey {
 public:
  TableSurvey(SurveyRules rules, bool needs_columns) : rules_(std::move(rules)), needs_columns_(needs_columns) {}

  SurveyedFile add(const SurveyInput& input, std::uint32_t header_line) {
    Options options = rules_.options;
    if (options.csv.header_line == 0) options.csv.header_line = header_line;
    const SurveyRules rules{options, rules_.keeps_bad_rows, rules_.expected};
    std::optional<SurveyedFile> result;
    for (FileSurvey survey(input, rules, columns_); !result;) result = survey.step();
    SurveyedFile& file = *result;
    if (!file.is_tabular) file.rows = count_plain_records(input, options);
    if (!file.is_tabular && not_tabular_.empty()) not_tabular_ = without_directory(input.shown);
    ++files_;
    has_only_sheets_ = has_only_sheets_ && input.sheet;
    rows_ += file.rows;
    bad_rows_ += file.bad_rows;
    if (table_.empty()) table_ = file.table;
    if (!file.layout.csv.header.empty()) rules_.expected = file.layout.csv.names;
    conventions_.has_semicolons = conventions_.has_semicolons || file.layout.csv.delimiter == ';';
    conventions_.has_only_commas = conventions_.has_only_commas && file.layout.csv.delimiter == ',';
    for (std::string& text : file.notes) {
      const auto [note, is_new] = note_indexes_.emplace(text, notes_.size());
      if (is_new) notes_.push_back({std::move(text), name_in_notes(input), 0});
      ++notes_[note->second].files;
    }
    const auto [entry, is_new] = layout_indexes_.emplace(file.layout.to_json(), layouts_.size());
    if (is_new) layouts_.push_back({file.layout, 0});
    layouts_[entry->second].repeated_headers += file.repeated_headers;
    if (entry->second > 0) other_files_.emplace_back(input.name, entry->second);
    return std::move(file);
  }

  [[nodiscard]] std::string result(FileSelection& selection) && {
    if (!not_tabular_.empty() && needs_columns_ && !columns_.names.empty()) {
      const Choice exclude{"it is not a table", {"exclude=" + json_list({'*' + not_tabular_})}};
      return stopped_survey(Problem(0, "it is not recognised as a table, unlike other files", {exclude, {"it is CSV", {"format=csv"}}}),
                            not_tabular_);
    }
    for (const ColumnSurvey& column : columns_.surveys) column.contribute(conventions_);
    const std::string selected = selection.finish(conventions_);
    std::string out;
    JsonWriter json(out);
    if (!not_tabular_.empty()) {
      const std::string note = not_tabular_ + " is not recognised as a table, so the input is read without a plan.";
      begin_result(rows_, /*bad_rows=*/0, {note}, selected, json);
      json.end_object();
      return out;
    }
    std::vector<std::string> columns;
    std::vector<bool> is_typed;
    for (std::size_t i = 0; i < columns_.names.size(); ++i) {
      ColumnSurvey::Verdict verdict = columns_.surveys[i].conclude(conventions_, rules_.options.csv);
      is_typed.push_back(verdict.type.kind != TypeKind::kString);
      const auto of_sheets = columns_.of_sheets.find(i);
      const SheetColumn sheet = of_sheets != columns_.of_sheets.end() ? of_sheets->second : SheetColumn{.has_name = true};
      verdict.spelling.is_plain = verdict.spelling.is_plain && !sheet.has_long_number && !sheet.has_blank;
      verdict.spelling.is_iso = verdict.spelling.is_iso && !sheet.has_blank;
      if (sheet.has_duration && verdict.type.kind == TypeKind::kString && !sheet.other_cell.empty()) verdict.forced_by = sheet.other_cell;
      columns.push_back(column_json(columns_.names[i], columns_.surveys[i], verdict, sheet));
    }
    std::vector<std::string> notes(notes_.size());
    std::ranges::transform(notes_, notes.begin(), [&](const Note& note) {
      if (note.files == files_) return note.text;
      return fmt::format("{}{}: {}", note.file, note.files > 1 ? fmt::format(" and {} more", note.files - 1) : "", note.text);
    });
    std::vector<std::string> layouts;
    std::uint64_t skipped = 0;
    for (auto& [layout, repeated_headers] : layouts_) {
      // Concatenated files repeat their header. In a table of text only, such a row may be data.
      const bool skips =
          !rules_.options.csv.infer_types || (!rules_.options.csv.columns.empty() && layout.csv.header.size() != layout.csv.names.size()) ||
          std::ranges::any_of(layout.csv.names, [&](const std::string& name) -> bool { return is_typed[columns_.index_of(name)]; });
      (skips ? skipped : rows_) += repeated_headers;
      if (!skips || repeated_headers == 0) layout.csv.header.clear();
      layouts.push_back(layout.to_json());
    }
    if (skipped > 0) notes.push_back(fmt::format("Rows that repeat the header are skipped ({}).", skipped));
    begin_result(rows_, bad_rows_, notes, selected, json);
    if (columns_.width_min < columns.size()) json.key("is_sparse").boolean(true);
    if (!columns.empty()) write_plan(columns, layouts, json);
    json.end_object();
    return out;
  }

 private:
  struct Note {
    std::string text;
    std::string file;  // the first one
    std::size_t files;
  };
  struct SharedLayout {
    FileLayout layout;
    std::uint64_t repeated_headers;
  };

  // Each of `columns` and `layouts` is JSON text.
  void write_plan(const std::vector<std::string>& columns, const std::vector<std::string>& layouts, JsonWriter& json) const {
    json.key("columns").begin_array();
    for (const std::string& column : columns) json.raw(column);
    json.end_array().key("source_table").raw(json_quoted(table_)).key("keeps_bad_rows").boolean(rules_.keeps_bad_rows);
    json.key("layouts").begin_array();
    for (const std::string& layout : layouts) json.raw(layout);
    json.end_array().key("files").begin_array();
    for (const auto& [name, layout] : other_files_)
      json.begin_object().key("name").raw(json_quoted(name)).key("layout").number(layout).end_object();
    json.end_array();
  }

  [[nodiscard]] std::string column_json(const std::string& name, const ColumnSurvey& survey, const ColumnSurvey::Verdict& verdict,
                                        const SheetColumn& sheet) const {
    std::string out;
    JsonWriter json(out);
    json.begin_object().key("source").raw(json_quoted(name)).key("name").raw(json_quoted(name));
    json.key("type").raw(json_quoted(format_type(verdict.type))).key("spelling").raw(verdict.spelling.to_json());
    if (verdict.is_typed_by_option) json.key("typed_by_option").boolean(true);
    if (!verdict.guess.empty()) json.key("guess").raw(json_quoted(verdict.guess));
    if (!verdict.forced_by.empty()) json.key("forced_by").raw(verdict.forced_by);
    if (!verdict.padded.empty()) json.key("padded").raw(verdict.padded);
    if (!verdict.code.empty()) json.key("code").raw(verdict.code);
    if (verdict.tie) json.key("tie").raw(verdict.tie->to_json(verdict.tie_file));
    if (verdict.has_text) json.key("has_text").boolean(true);
    if (verdict.is_missing) json.key("is_missing").boolean(true);
    if (verdict.is_empty) json.key("is_empty").boolean(true);
    if (verdict.is_null) json.key("is_null").boolean(true);
    if (survey.has(ColumnSurvey::kNanoseconds) && values::is_time_kind(verdict.type.kind)) json.key("has_nanoseconds").boolean(true);
    if (sheet.has_long_number) json.key("has_long_numbers").boolean(true);
    if (sheet.has_duration && sheet.other_cell.empty() && has_only_sheets_ && rules_.options.csv.infer_types)
      json.key("is_duration").boolean(true);
    if (!sheet.has_name && survey.findings().forms == 0) json.key("is_blank").boolean(true);
    json.end_object();
    return out;
  }

  SurveyRules rules_;
  bool needs_columns_;
  SurveyedColumns columns_;
  Conventions conventions_;
  std::vector<Note> notes_;
  std::map<std::string, std::size_t> note_indexes_;
  std::vector<SharedLayout> layouts_;
  std::map<std::string, std::size_t> layout_indexes_;
  std::vector<std::pair<std::string, std::size_t>> other_files_;  // the name, and the index of a layout other than the first
  std::string table_;
  std::string not_tabular_;  // the first such input
  std::size_t files_ = 0;
  bool has_only_sheets_ = true;
  std::uint64_t rows_ = 0;
  std::uint64_t bad_rows_ = 0;
};

}  // namespace

std::string Problem::to_json(const std::string& file) const {
  const std::string cause = line == 0 ? fmt::format("{}: {}", file, text) : fmt::format("{} line {}: {}", file, line, text);
  std::string out;
  JsonWriter json(out);
  json.begin_object().key("text").raw(json_quoted(cause)).key("choices").begin_array();
  for (const Choice& choice : choices)
    json.begin_object().key("when").raw(json_quoted(choice.when)).key("options").raw(json_list(choice.options)).end_object();
  json.end_array().key("is_bad_row").boolean(is_bad_row).end_object();
  return out;
}

std::string Problem::with_advice() const {
  std::string advised = text;
  for (const Choice& choice : choices) advised += fmt::format("; if {}, set {}", choice.when, fmt::join(choice.options, " and "));
  return advised;
}

std::string survey(std::vector<SurveyInput> inputs, const Options& options, std::string_view arguments, const std::stop_token& stop) {
  JsonDocument document;
  const JsonValue given = document.parse(arguments);
  SurveyRules rules{options, given["bad_rows"].as_bool() == true || options.csv.keep_bad_rows, {}};
  for (const JsonValue name : given["expected"]) rules.expected.emplace_back(name.text());
  const bool lists_tables = given["lists_tables"].as_bool() == true;
  if (!lists_tables) std::erase_if(inputs, [](const SurveyInput& input) { return input.size == 0 && input.unreadable.empty(); });
  for (SurveyInput& input : inputs) {
    const InputList::Entry* const entry = options.list != nullptr ? options.list->find(input.path) : nullptr;
    input.is_csv = entry != nullptr && entry->is_csv;
    if (entry != nullptr && entry->sheet) input.sheet_number = entry->number;
  }
  if (given["skips_unfinished"].as_bool() == true) std::erase_if(inputs, has_no_row_yet);
  // The sheets of a workbook keep their order.
  std::ranges::sort(inputs, {}, [](const SurveyInput& input) {
    const std::string_view shown = input.shown;
    return std::pair(input.sheet_number > 0 ? shown.substr(0, shown.rfind('/')) : shown, input.sheet_number);
  });
  if (given["lists_versions"].as_bool() == true) return list_versions(inputs);
  if (lists_tables) {
    // A folder that has only an upload today is empty, which is no error for these loads.
    const auto has_nothing = [](const SurveyInput& input) {
      return is_skipped_upload(input) || (input.size == 0 && input.unreadable.empty());
    };
    if (given["skips_unfinished"].as_bool() == true && std::ranges::all_of(inputs, has_nothing)) inputs.clear();
    try {
      return list_tables(inputs, options, given["merges"].as_bool() == true);
    } catch (const Problem& problem) {
      return stopped_survey(problem, "the input");
    }
  }
  FileSelection selection(given["files"], rules);
  inputs = selection.select(std::move(inputs), stop);
  std::uint64_t total = 0;
  for (const SurveyInput& input : inputs) total += input.size;
  ProgressFile progress(std::string(given["progress_file"].text()), total);
  TableSurvey table(rules, given["needs_columns"].as_bool() == true);
  std::uint64_t done = 0;
  for (std::size_t i = 0; i < inputs.size() && selection.problem().empty(); ++i) {
    SurveyInput& input = inputs[i];
    input.read = [&, read = std::move(input.read)](std::uint64_t offset, std::uint64_t limit) {
      if (stop.stop_requested()) throw CancelledError();
      progress.report(done + offset);
      return read(offset, limit);
    };
    selection.add(i, [&](std::uint32_t header_line) { return table.add(input, header_line); });
    done += input.size;
  }
  if (!selection.problem().empty()) return stopped_survey(selection.problem());
  progress.report(total);
  return std::move(table).result(selection);
}

}  // namespace sluice::readers
