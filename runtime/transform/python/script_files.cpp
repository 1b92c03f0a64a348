// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/python/script_files.hpp"

#include <re2/re2.h>
#include <unistd.h>

#include <algorithm>
#include <ranges>
#include <set>

#include "runtime/base/files.hpp"
#include "runtime/transform/worker/messages.hpp"

namespace sluice::transform {
namespace {

constexpr std::size_t kPythonFilesMax = 200;

std::string_view python_search_path() {
  for (char* const* variable = environ; *variable != nullptr; ++variable) {
    if (const std::string_view entry = *variable; entry.starts_with("PATH=")) return entry.substr(5);
  }
  return "/usr/local/bin:/usr/bin:/bin";
}

// Every word of the import statements. Those that name no file do no harm.
std::set<std::string> python_import_words(std::string_view source) {
  static const RE2 kStatement(R"((^(\xEF\xBB\xBF)?|[:;])\s*(lazy[\s\\]+)?(import|from)[\s\\])", RE2::Latin1);
  static const RE2 kWord(R"(([\w\x80-\xFF]+))", RE2::Latin1);
  std::set<std::string> words;
  for (bool continues = false; !source.empty();) {
    const std::string_view line = take_line(source);
    re2::StringPiece rest(line.data(), line.size());
    if (!continues && !RE2::FindAndConsume(&rest, kStatement)) continue;
    continues = line.ends_with('\\') || line.ends_with("\\\r");
    for (std::string word; RE2::FindAndConsume(&rest, kWord, &word);) words.insert(word);
  }
  return words;
}

// The file NAME.py, and the modules of a package NAME.
std::vector<std::filesystem::path> python_modules_named(const std::filesystem::path& path) {
  std::vector<std::filesystem::path> modules{path.string() + ".py"};
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator entry(path, error), end; !error && entry != end; entry.increment(error)) {
    if (entry->path().extension() == ".py") modules.push_back(entry->path());
    if (modules.size() > kPythonFilesMax) break;
  }
  return modules;
}

}  // namespace

std::string python_interpreter(std::string_view given, const std::filesystem::path& script, const std::filesystem::path& directory) {
  std::error_code ignored;
  if (given.contains('/')) return std::filesystem::absolute(directory / given, ignored).string();
  // A broken environment must be reported, not replaced by an interpreter with other packages.
  const std::filesystem::path own = script.parent_path() / ".venv/bin/python";
  if (given.empty() && std::filesystem::exists(std::filesystem::symlink_status(own, ignored))) return own.string();
  const std::string_view name = given.empty() ? "python3" : given;
  for (const auto part : std::views::split(python_search_path(), ':')) {
    const std::filesystem::path candidate = std::filesystem::path(std::string_view(part.begin(), part.end())) / name;
    if (candidate.is_absolute() && access(candidate.c_str(), X_OK) == 0) return candidate.string();
  }
  return std::string(name);
}

std::vector<std::filesystem::path> python_script_files(const std::filesystem::path& script) {
  std::vector<std::filesystem::path> found{script};
  std::set<std::string> seen;
  std::error_code ignored;
  for (std::size_t i = 0; i < found.size(); ++i) {
    if (!std::filesystem::is_regular_file(found[i], ignored)) continue;
    for (const std::string& word : python_import_words(files::read(found[i], kPythonScriptBytesMax).value_or(""))) {
      if (!seen.insert(word).second) continue;
      for (const std::filesystem::path& file : python_modules_named(script.parent_path() / word)) {
        if (found.size() < kPythonFilesMax && std::filesystem::is_regular_file(file, ignored)) found.push_back(file);
      }
    }
  }
  return found;
}

}  // namespace sluice::transform
