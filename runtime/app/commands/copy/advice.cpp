// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/advice.hpp"

#include <fmt/format.h>

#include "runtime/app/commands/copy/errc.hpp"
#include "runtime/app/shell_word.hpp"
#include "runtime/base/text.hpp"
#include "runtime/base/url_secrets.hpp"

namespace sluice::app {
namespace {

constexpr std::size_t kProblemBytesMax = 4096;

void append_copy_argument(const std::string& text, std::string& line) {
  line += ' ' + as_shell_word(url_secrets(text).empty() ? text : mask_urls(text), "-/:=@,");
}

}  // namespace

std::string copy_command_line(const CopyOptions& options) {
  std::string line = "sluice copy";
  // Any parameter of a download can be a credential.
  const std::string source = mask_urls(options.source);
  const bool has_query = source.starts_with("http") && source.contains("://") && source.contains('?');
  append_copy_argument(has_query ? source.substr(0, source.find('?') + 1).append(kSecretMask) : options.source, line);
  for (const std::string& argument : options.rest) append_copy_argument(argument, line);
  const auto add = [&](const char* option, const std::string& value) {
    if (!value.empty()) append_copy_argument(value, line.append(" --").append(option));
  };
  for (const std::string& table : options.tables) add("table", table);
  for (const std::string& sheet : options.sheets) add("sheet", sheet);
  add("format", options.format);
  add("compression", options.compression);
  for (const auto& [flag, is_set] : {std::pair{" --replace", options.replace},
                                     {" --append", options.append},
                                     {" --upsert", options.upsert},
                                     {" --one-table", options.one_table},
                                     {" --new-files", options.new_files && options.round.empty()},
                                     {" --follow", !options.round.empty()},
                                     {" --snake-case", options.snake_case},
                                     {" --spreadsheet", options.spreadsheet},
                                     {" --dry-run", options.dry_run}}) {
    if (is_set) line += flag;
  }
  for (const std::string& column : options.key) add("key", column);
  for (const std::string& type : options.types) add("type", type);
  for (const std::filesystem::path& directory : options.plugin_path) add("plugin-path", directory);
  // make_copy_job() has replaced each secret with a reference to a variable that the user has not set.
  const auto masked = [](const std::string& setting) {
    const std::size_t reference = setting.find("${env:SLUICE_");
    return setting.substr(0, reference).append(reference == std::string::npos ? "" : kSecretMask);
  };
  for (const std::string& setting : options.destination_settings) add("destination-option", masked(setting));
  for (const std::string& setting : options.source_settings) add("source-option", masked(setting));
  add("file-column", options.file_column);
  add("bad-rows", options.bad_rows);
  return line;
}

Error survey_failure(const CopyOptions& options, const SurveyProblem& problem) {
  Error error(CopyErrc::kFailed, "source: " + in_command_terms(clean_text(problem.text, kProblemBytesMax)));
  error.with("cause", options.source.starts_with("s3://") ? "s3.unreadable" : "file.unreadable");
  for (const SurveyChoice& choice : problem.choices) {
    CopyOptions corrected = options;
    corrected.source_settings.insert(corrected.source_settings.end(), choice.options.begin(), choice.options.end());
    error.with("if " + clean_text(choice.when, kProblemBytesMax), copy_command_line(corrected));
  }
  if (problem.is_bad_row && options.bad_rows.empty())
    error.with("to load the other rows", copy_command_line(options) + " --bad-rows bad-rows.jsonl");
  return error.with("hint", "Nothing was written. If the input is wrong, correct it and run the same command again.");
}

std::string in_command_terms(std::string text) {
  constexpr std::string_view kSettings = "plugin_config.";
  for (std::size_t at = text.find(kSettings); at != std::string::npos; at = text.find(kSettings, at)) text.erase(at, kSettings.size());
  constexpr std::string_view kSpool = "/spooled-input/";
  for (std::size_t at = text.find(kSpool); at != std::string::npos; at = text.find(kSpool)) {
    const std::size_t start = text.find_last_of(" '\"`", at) + 1;
    text.erase(start, at + kSpool.size() - start);
  }
  // The copy of a growing file's rows is new-rows/NUMBER/NAME in the work directory.
  constexpr std::string_view kNewRows = "/new-rows/";
  if (const std::size_t at = text.find(kNewRows); at != std::string::npos && text.contains("/sluice/copy/")) {
    const std::size_t start = text.find_last_of(" '\"`", at) + 1;
    text.erase(start, text.find('/', at + kNewRows.size()) + 1 - start);
  }
  return text;
}

}  // namespace sluice::app
