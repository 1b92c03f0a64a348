// SPDX-License-Identifier: Apache-2.0
// The results of the source's action `survey`. The readers' README describes their members.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "runtime/app/commands/copy/json_struct.hpp"

namespace sluice::app {

struct SurveyChoice {
  std::string when{};
  std::vector<std::string> options{};  // KEY=VALUE
};
BOOST_DESCRIBE_STRUCT(SurveyChoice, (), (when, options))

struct SurveyProblem {
  std::string text{};
  std::vector<SurveyChoice> choices{};
  bool is_bad_row = false;
};
BOOST_DESCRIBE_STRUCT(SurveyProblem, (), (text, choices, is_bad_row))

struct SurveyedCell {
  std::string text{};
  std::uint64_t line = 0;
  std::string file{};
};
BOOST_DESCRIBE_STRUCT(SurveyedCell, (), (text, line, file))

struct SurveyedColumn {
  std::string source{};
  std::string type{};
  std::string guess{};
  std::optional<SurveyedCell> forced_by{};
  std::optional<SurveyedCell> padded{};
  std::optional<SurveyedCell> code{};
  std::optional<SurveyProblem> tie{};
  bool typed_by_option = false;
  bool has_text = false;
  bool has_nanoseconds = false;
  bool has_long_numbers = false;  // a sheet has numbers with more digits than Excel shows
  bool is_duration = false;
  bool is_blank = false;  // a sheet's column with neither a name nor a value
  bool is_missing = false;
  bool is_null = false;
  bool is_empty = false;
  bool is_file = false;        // the column of --file-column
  bool replaces_type = false;  // of the table's column; choose_duration_type() decides it
  boost::json::object raw{};   // becomes the column of the source's plan
};
BOOST_DESCRIBE_STRUCT(SurveyedColumn, (),
                      (source, type, guess, forced_by, padded, code, tie, typed_by_option, has_text, has_nanoseconds, has_long_numbers,
                       is_duration, is_blank, is_missing, is_null, is_empty, is_file))

struct SelectedFiles {
  std::uint64_t loaded = 0;
  std::uint64_t known = 0;
  std::vector<std::string> repeated{};
  std::vector<std::string> unfinished{};
  std::vector<std::string> notes{};
  std::vector<SurveyProblem> held{};
  std::vector<std::string> uploads{};  // skipped, because they are unfinished
  std::vector<std::string> emptied{};  // corrected files that have lost all their rows
};
BOOST_DESCRIBE_STRUCT(SelectedFiles, (), (loaded, known, repeated, unfinished, notes, held, uploads, emptied))

struct InputSurvey {
  std::uint64_t rows = 0;
  std::vector<std::string> notes{};
  std::vector<SurveyedColumn> columns{};
  bool is_sparse = false;  // some rows lack columns that others have
  std::optional<SelectedFiles> selection{};
  std::optional<SurveyProblem> problem{};
  boost::json::object raw{};  // becomes the source's plan
};
BOOST_DESCRIBE_STRUCT(InputSurvey, (), (rows, notes, columns, is_sparse, selection, problem))

struct InputFile {
  std::string path{};  // percent-encoded
  std::string name{};
  std::string shown{};
  std::uint64_t size = 0;
  bool is_unpacked = false;
  bool is_csv = false;  // only the files beside it show that
  boost::json::object raw{};
};
BOOST_DESCRIBE_STRUCT(InputFile, (), (path, name, shown, size, is_unpacked, is_csv))

// It is stored as the source's `list_file`. The command adds the members from `source_path` on.
struct InputTable {
  std::string name{};
  bool is_hidden = false;
  std::vector<std::string> columns{};
  std::vector<InputFile> files{};
  std::string source_path{};
  bool is_named_by_file = false;
  std::optional<std::vector<std::string>> types{};  // the values of --type and --key that apply to this table
  std::optional<std::vector<std::string>> key{};
  // With --new-files, names in the whole input: of blank sheets and members, and of all sheets unless --sheet leaves some unread.
  std::vector<std::string> blank{};
  std::vector<std::string> sheets{};
};
BOOST_DESCRIBE_STRUCT(InputTable, (), (name, is_hidden, columns, files, source_path, is_named_by_file, types, key, blank, sheets))

struct SkippedFile {
  std::string shown{};
  std::string reason{};
};
BOOST_DESCRIBE_STRUCT(SkippedFile, (), (shown, reason))

// The result for the argument `lists_tables`.
struct InputListing {
  std::vector<InputTable> tables{};
  std::vector<InputTable> empty{};    // one for each file without bytes
  std::vector<std::string> sheets{};  // the names of all, with the hidden and the blank ones
  std::vector<SkippedFile> skipped{};
  std::string usage_problem{};
  std::optional<SurveyProblem> problem{};
};
BOOST_DESCRIBE_STRUCT(InputListing, (), (tables, empty, sheets, skipped, usage_problem, problem))

}  // namespace sluice::app
