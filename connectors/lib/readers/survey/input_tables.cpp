// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/survey/input_tables.hpp"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <system_error>

#include <sluice/json_writer.hpp>

#include "connectors/lib/readers/decoder.hpp"
#include "connectors/lib/readers/detection.hpp"
#include "connectors/lib/readers/survey/file_survey.hpp"

namespace sluice::readers {
namespace {

constexpr std::size_t kInputTablesMax = 1000;
constexpr std::uint64_t kLoneHeaderBytesMax = 64 << 10;
constexpr std::size_t kDateDigitsMin = 6;
constexpr std::string_view kNameSeparators = " _-.";
constexpr auto kDataExtensions =
    std::to_array<std::string_view>({".csv", ".tsv", ".psv", ".json", ".jsonl", ".ndjson", ".parquet", ".avro"});
// Their content can pass for a table, as a Markdown table or a list of imports does.
constexpr auto kDocumentExtensions =
    std::to_array<std::string_view>({".md",   ".markdown", ".rst", ".html", ".htm", ".xml", ".pdf", ".rtf",   ".yml", ".yaml",
                                     ".toml", ".ini",      ".sql", ".sh",   ".py",  ".r",   ".js",  ".ipynb", ".md5", ".sha256"});
constexpr auto kDocumentNames =
    std::to_array<std::string_view>({"readme", "license", "licence", "changelog", "notice", "copying", "makefile"});

bool is_name_letter(char c) {
  return is_ascii_letter(c) || (c & 0x80) != 0;
}

// Names that differ only in their numbers, case and punctuation have the same letters.
std::string letters_of(std::string name) {
  std::erase_if(name, std::not_fn(is_name_letter));
  return folded_name(std::move(name));
}

std::string first_word_of(const std::string& name) {
  const auto start = std::ranges::find_if(name, is_name_letter);
  return folded_name({start, std::find_if_not(start, name.end(), is_name_letter)});
}

std::string without_extensions(std::string name) {
  for (std::size_t dot = name.rfind('.'); dot != std::string::npos && dot > 0; dot = name.rfind('.')) {
    const std::string extension = folded_name(name.substr(dot));
    const bool is_known = std::ranges::count(kDataExtensions, extension) > 0 || extension == ".gz" || extension == ".zst" ||
                          extension == ".zip" || is_workbook_extension(extension) || extension == ".txt" || extension == ".dat";
    if (!is_known) break;
    name.resize(dot);
  }
  return name;
}

std::string directory_part(const std::string& path) {
  return path.substr(0, path.rfind('/') + 1);
}

struct Candidate {
  const SurveyInput* input = nullptr;
  std::string path = {};       // of the file, or of the workbook that has only this sheet
  std::string extension = {};  // which tells similar files
  std::string stem = {};
  std::string part = {};                  // a sheet's name or an export's directory; files of different parts never merge
  std::string label = {};                 // the name that it suggests for its table
  std::vector<std::string> names = {};    // of the columns; empty if they are unknown
  std::vector<std::string> columns = {};  // those names, comparable and sorted
  bool has_header = true;
  bool is_named_sheet = false;
  char delimiter = '\0';   // if its rows are CSV
  bool is_csv = false;     // only the files beside it show that
  std::string stray = {};  // why it is no table
};

Candidate make_candidate(const SurveyInput& input) {
  Candidate file{.input = &input, .path = input.shown};
  if (input.sheet && input.is_only_sheet) file.path.resize(file.path.rfind('/'));
  const std::string name = without_directory(file.path);
  const bool is_named_sheet = input.sheet && !input.is_only_sheet;
  file.extension = input.sheet ? ".xlsx" : name.find(".log") != std::string::npos ? ".log" : format_extension(name);
  // Text that is named .xls keeps the table that it had before such workbooks could be read.
  file.stem = is_named_sheet || file.extension == ".xls" ? name : without_extensions(name);
  file.is_named_sheet = is_named_sheet;
  if (is_named_sheet) file.part = "sheet " + folded_name(name);
  return file;
}

bool has_data_extension(const Candidate& file) {
  return file.input->sheet || std::ranges::count(kDataExtensions, file.extension) > 0;
}

bool is_document(const Candidate& file) {
  return !has_data_extension(file) &&
         (std::ranges::count(kDocumentExtensions, file.extension) > 0 || std::ranges::count(kDocumentNames, letters_of(file.stem)) > 0);
}

void set_columns(Candidate& file, std::vector<std::string> names) {
  file.names = std::move(names);
  for (std::string name : file.names) {
    std::erase_if(name, [](char c) { return !is_name_letter(c) && !is_ascii_digit(c); });
    file.columns.push_back(folded_name(std::move(name)));
  }
  std::ranges::sort(file.columns);
}

// The load reports a file whose start is unclear or malformed.
void sample_columns(Candidate& file, const Options& options) {
  const SurveyRules rules{.options = options, .keeps_bad_rows = true, .expected = {}, .reads_sample = true};
  SurveyedColumns columns;
  try {
    std::optional<SurveyedFile> result;
    for (FileSurvey survey(*file.input, rules, columns); !result;) result = survey.step();
    if (!result->is_tabular) file.stray = "it is not a table";
    file.has_header = result->has_header;
    if (result->is_tabular && result->layout.format == FileFormat::kCsv) file.delimiter = result->layout.csv.delimiter;
  } catch (const Problem&) {
    return;
  } catch (const std::system_error&) {
    return;
  } catch (const std::runtime_error& error) {
    const auto* const unreadable = dynamic_cast<const ReadError*>(&error);
    const bool is_binary =
        unreadable != nullptr ? unreadable->cause() == ReadError::Cause::kBinary : dynamic_cast<const TextError*>(&error) != nullptr;
    if (is_binary && !has_data_extension(file)) file.stray = error.what();
    return;
  }
  set_columns(file, std::move(columns.names));
}

// A header alone, or one above a few rows of text, shows no format. The file is CSV if it reads like siblings with these delimiters.
void take_format_of_siblings(Candidate& file, Options options, const std::set<char>& delimiters) {
  options.format = FileFormat::kCsv;
  const SurveyRules rules{
      .options = options, .keeps_bad_rows = true, .expected = {}, .reads_sample = file.input->size > kLoneHeaderBytesMax};
  SurveyedColumns columns;
  std::optional<SurveyedFile> result;
  try {
    for (FileSurvey survey(*file.input, rules, columns); !result;) result = survey.step();
  } catch (const Problem&) {
    return;
  } catch (const std::runtime_error&) {
    return;
  }
  if (!result->is_tabular || !result->has_header || columns.names.empty()) return;
  const bool is_split = columns.names.size() > 1 && delimiters.contains(result->layout.csv.delimiter);
  const bool has_no_rows = !rules.reads_sample && result->rows == 0;
  // Prose has commas too.
  const auto is_word = [](const std::string& name) { return name.find_first_of(" .!?:") == std::string::npos; };
  file.is_csv = std::ranges::all_of(columns.names, is_word) ? is_split || has_no_rows : is_split && has_no_rows;
  if (file.is_csv) set_columns(file, std::move(columns.names));
}

// s3_sink names a file TOPIC-PARTITION-HASH-FIRST-LAST, and gives each table a directory. Every copy of files has the topic `records`.
void mark_exports(std::vector<Candidate>& files) {
  const RE2 exported(R"((.*?)/(?:[^/]*=[^/]*/)*([^/]*)-\d+-[0-9a-f]{16}-\d{20}-[^/-]*)");
  std::map<std::string, std::string> directories;
  for (Candidate& file : files) {
    std::string directory;
    std::string topic;
    if (!RE2::FullMatch(file.path, exported, &directory, &topic)) continue;
    file.part = topic == "records" ? directory : directories.emplace(topic, directory).first->second;
    file.stem = topic == "records" ? without_directory(directory) : topic;
  }
}

void sample_files(std::vector<Candidate>& files, const Options& options, bool merges) {
  const bool has_data = !std::ranges::all_of(files, is_document);
  const Candidate* previous = nullptr;
  for (Candidate& file : files) {
    // A data set has many parts, and a sample of each would cost a download.
    const bool is_part = (!file.part.empty() && !file.input->sheet) || (file.stem.starts_with("part-") && file.extension == ".parquet");
    if (!file.input->unreadable.empty()) {
      file.stray = file.input->unreadable;
    } else if (has_data && is_document(file)) {
      file.stray = "it is not a table";
    } else if (is_part && previous != nullptr && directory_part(previous->path) == directory_part(file.path) &&
               (file.part.empty() ? previous->stem.starts_with("part-") : previous->stem == file.stem)) {
      file.columns = previous->columns;
    } else if (!merges || !has_data_extension(file)) {
      sample_columns(file, options);
    }
    previous = &file;
  }
}

// Text without columns is the input itself if there is no table. Beside tables of its own kind, it may be a short one, which must not be
// lost.
void keep_doubtful_files(std::vector<Candidate>& files, const Options& options) {
  std::map<std::string, std::set<char>> delimiters;  // of the tables, by their extensions
  for (const Candidate& file : files) {
    if (!file.stray.empty()) continue;
    std::set<char>& known = delimiters[file.extension];
    if (file.delimiter != '\0') known.insert(file.delimiter);
  }
  const bool has_data = !std::ranges::all_of(files, is_document);
  for (Candidate& file : files) {
    if (file.stray.empty() || !file.input->unreadable.empty() || (has_data && is_document(file))) continue;
    const auto siblings = delimiters.find(file.extension);
    if (delimiters.empty() || siblings != delimiters.end()) file.stray.clear();
    if (siblings != delimiters.end() && !siblings->second.empty()) take_format_of_siblings(file, options, siblings->second);
  }
}

using FileGroup = std::vector<Candidate*>;

std::size_t shared_columns(const Candidate& one, const Candidate& other) {
  std::size_t shared = 0;
  for (auto next = other.columns.begin(); const std::string& name : one.columns) {
    while (next != other.columns.end() && *next < name) ++next;
    if (next != other.columns.end() && *next == name) ++shared, ++next;
  }
  return shared;
}

bool has_similar_columns(const Candidate& one, const Candidate& other) {
  if (!one.has_header || !other.has_header) return one.columns.size() == other.columns.size();
  const std::size_t shared = shared_columns(one, other);
  if (letters_of(one.stem) == letters_of(other.stem)) return shared * 2 >= std::min(one.columns.size(), other.columns.size());
  return shared * 4 > one.columns.size() + other.columns.size();
}

// Among several tables, similar columns are common, so the names must agree too.
bool has_similar_name(const Candidate& one, const Candidate& other) {
  if (letters_of(one.label) == letters_of(other.label)) return true;
  return first_word_of(one.label) == first_word_of(other.label) &&
         shared_columns(one, other) == std::min(one.columns.size(), other.columns.size());
}

// A file joins a group whose first or last file is similar, so columns can drift. A group of its own name has precedence.
void add_to_group(Candidate& file, std::vector<FileGroup>& groups, bool (*is_similar)(const Candidate&, const Candidate&)) {
  FileGroup* chosen = nullptr;
  for (FileGroup& group : groups) {
    const Candidate& last = *group.back();
    if (last.part != file.part || last.input->is_hidden != file.input->is_hidden) continue;
    if (!is_similar(file, last) && !is_similar(file, *group.front())) continue;
    if (chosen == nullptr || letters_of(last.stem) == letters_of(file.stem)) chosen = &group;
  }
  (chosen != nullptr ? *chosen : groups.emplace_back()).push_back(&file);
  if (groups.size() > kInputTablesMax) throw Problem(0, fmt::format("it holds more than {} tables; copy a part of it", kInputTablesMax));
}

std::vector<FileGroup> group_by_columns(const FileGroup& files) {
  std::vector<FileGroup> groups;
  for (Candidate* const file : files) {
    if (!file->columns.empty()) add_to_group(*file, groups, has_similar_columns);
  }
  const auto has_same_name = [](const Candidate& one, const Candidate& other) { return letters_of(one.stem) == letters_of(other.stem); };
  const bool is_one_table = groups.size() <= 1;
  for (Candidate* const file : files) {
    if (!file->columns.empty()) continue;
    add_to_group(*file, groups, is_one_table ? [](const Candidate&, const Candidate&) { return true; } : +has_same_name);
  }
  return groups;
}

// A directory names the table if all its files belong to it. Dates and partitions such as `year=2026` are no names, and neither is a
// directory such as `done`, whose files are named like similar ones beside it.
void label_files(std::vector<FileGroup>& groups, const std::string& root) {
  const auto named_directory = [&](const Candidate& file) {
    for (std::size_t start = root.size(), end = 0; (end = file.path.find('/', start)) != std::string::npos; start = end + 1) {
      const std::string name = without_extensions(file.path.substr(start, end - start));
      if (!letters_of(name).empty() && name.find('=') == std::string::npos) return file.path.substr(0, end);
    }
    return std::string();
  };
  std::map<std::string, std::set<const FileGroup*>> owners;
  for (const FileGroup& group : groups) {
    for (const Candidate* const file : group) owners[named_directory(*file)].insert(&group);
  }
  for (const FileGroup& group : groups) {
    std::set<std::string> outside;
    for (const Candidate* const file : group) {
      if (named_directory(*file).empty() && !letters_of(file->stem).empty()) outside.insert(letters_of(file->stem));
    }
    for (Candidate* const file : group) {
      const std::string directory = file->is_named_sheet || outside.contains(letters_of(file->stem)) ? "" : named_directory(*file);
      file->label = directory.empty() || owners[directory].size() > 1 ? file->stem : without_extensions(without_directory(directory));
    }
  }
}

std::vector<FileGroup> group_files(const FileGroup& files, const std::string& root) {
  std::vector<FileGroup> similar = group_by_columns(files);
  label_files(similar, root);
  const auto is_visible = [](const FileGroup& group) { return !group.front()->input->is_hidden; };
  if (std::ranges::count_if(similar, is_visible) <= 1) return similar;
  std::vector<FileGroup> groups;
  for (const FileGroup& group : similar) {
    std::vector<FileGroup> named;
    for (Candidate* const file : group) add_to_group(*file, named, has_similar_name);
    groups.insert(groups.end(), named.begin(), named.end());
  }
  return groups;
}

// The words that the labels share. A file's date is left out even if it is alone, so that tomorrow's file gets the same table.
std::string table_name_of(const FileGroup& group, const std::string& root) {
  const std::string& first = group.front()->label;
  if (group.front()->is_named_sheet) return first;
  std::size_t size = first.size();
  bool differs = false;
  for (const Candidate* const file : group) {
    const std::string label = folded_name(file->label);
    const std::string known = folded_name(first);
    size = std::min<std::size_t>(size, std::ranges::mismatch(known, label).in1 - known.begin());
    differs = differs || label != known;
  }
  const bool splits_word = size > 0 && size < first.size() && is_name_letter(first[size - 1]) && is_name_letter(first[size]);
  if (splits_word) size = first.find_last_of(kNameSeparators, size) + 1;
  const auto start = std::string_view(first).substr(0, size);
  const std::size_t end = start.find_last_not_of("0123456789 _-.(") + 1;
  const bool has_date = static_cast<std::size_t>(std::ranges::count_if(start.substr(end), is_ascii_digit)) >= kDateDigitsMin;
  if (!differs && !has_date) return first;
  return end > 0 ? first.substr(0, end) : without_extensions(without_directory(root.substr(0, root.size() - 1)));
}

std::string common_directory(const std::vector<Candidate>& files, bool with_strays) {
  std::optional<std::string> root;
  for (const Candidate& file : files) {
    if (!with_strays && !file.stray.empty()) continue;
    const std::string& path = with_strays ? file.input->shown : file.path;
    root = directory_part(root ? std::string(root->begin(), std::ranges::mismatch(*root, path).in1) : path);
  }
  return root.value_or("");
}

// An archive is often unpacked where it lies, and a workbook saved as CSV beside itself.
void check_no_copies(const FileGroup& group) {
  std::multimap<std::string, const Candidate*> plain;
  for (const Candidate* const file : group) {
    if (!file->input->is_unpacked) plain.emplace(file->stem, file);
  }
  for (const Candidate* const file : group) {
    for (auto [other, end] = plain.equal_range(file->stem); file->input->is_unpacked && other != end; ++other) {
      const Candidate& copy = *other->second;
      if (file->input->sheet ? directory_part(copy.path) != directory_part(file->path) : copy.input->size != file->input->size) continue;
      throw Problem(0, fmt::format("{} may be a copy of {}; select one of them, and add the other with --append if you need both",
                                   copy.path, file->path));
    }
  }
}

void write_table(const FileGroup& group, const std::string& name, std::size_t root_size, JsonWriter& json) {
  std::set<std::string> columns;
  for (const Candidate* const file : group) columns.insert(file->names.begin(), file->names.end());
  json.begin_object().key("name").raw(json_quoted(name)).key("is_hidden").boolean(group.front()->input->is_hidden);
  json.key("columns").raw(json_list({columns.begin(), columns.end()})).key("files").begin_array();
  for (const Candidate* const file : group) {
    const SurveyInput& input = *file->input;
    json.begin_object().key("path").raw(json_quoted(encoded_path(input.path))).key("name").raw(json_quoted(input.shown));
    json.key("shown").raw(json_quoted(input.shown.substr(root_size))).key("size").number(input.size);
    json.key("is_unpacked").boolean(input.is_unpacked);
    if (file->is_csv) json.key("is_csv").boolean(true);
    if (input.sheet) json.key("sheet").raw(input.sheet->to_json());
    json.end_object();
  }
  json.end_array().end_object();
}

// A file without bytes belongs to no group, but it may have had rows the day before.
void write_empty_tables(std::vector<Candidate>& empty, const FileGroup& kept, JsonWriter& json) {
  std::set<std::string> extensions;
  for (const Candidate* const file : kept) extensions.insert(file->extension);
  json.key("empty").begin_array();
  for (Candidate& file : empty) {
    if (is_document(file) || (!has_data_extension(file) && !extensions.contains(file.extension))) continue;
    file.label = file.stem;
    const std::string directory = directory_part(file.path);
    write_table({&file}, table_name_of({&file}, directory), directory.size(), json);
  }
  json.end_array();
}

}  // namespace

std::string list_tables(const std::vector<SurveyInput>& inputs, const Options& options, bool merges) {
  std::vector<Candidate> files;
  std::vector<Candidate> empty;
  for (const SurveyInput& input : inputs) (input.size == 0 && input.unreadable.empty() ? empty : files).push_back(make_candidate(input));
  mark_exports(files);
  sample_files(files, options, merges);
  keep_doubtful_files(files, options);
  const std::size_t shown_from = common_directory(files, /*with_strays=*/true).size();
  const std::string root = common_directory(files, /*with_strays=*/false);
  FileGroup kept;
  std::string skipped;
  JsonWriter strays(skipped);
  strays.begin_array();
  for (Candidate& file : files) {
    if (merges && file.input->is_hidden) file.stray = "the sheet is hidden";
    if (file.stray.empty()) {
      kept.push_back(&file);
    } else {
      strays.begin_object().key("shown").raw(json_quoted(file.input->shown.substr(shown_from)));
      strays.key("reason").raw(json_quoted(file.stray)).end_object();
    }
  }
  strays.end_array();
  std::string out;
  JsonWriter json(out);
  json.begin_object().key("tables").begin_array();
  for (const FileGroup& group : merges && !kept.empty() ? std::vector<FileGroup>{kept} : group_files(kept, root)) {
    check_no_copies(group);
    write_table(group, merges ? "" : table_name_of(group, root), shown_from, json);
  }
  json.end_array();
  write_empty_tables(empty, kept, json);
  json.key("sheets").begin_array();
  for (const SurveyInput& input : inputs) {
    if (input.sheet) json.raw(json_quoted(input.shown));
  }
  json.end_array();
  json.key("skipped").raw(skipped).end_object();
  return out;
}

}  // namespace sluice::readers
