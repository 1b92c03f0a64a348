// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "codec/value/schema.hpp"
#include "runtime/config/restrictions/allow_list.hpp"
#include "runtime/config/restrictions/restrictions.hpp"
#include "runtime/config/transform_config.hpp"
#include "runtime/config/validate.hpp"
#include "runtime/transform/python/script_files.hpp"

namespace sluice::config {
namespace {

constexpr std::size_t kImportedFilesMax = 1000;

std::string_view skip_schema_space(std::string_view text) {
  return text.substr(std::min(text.size(), text.find_first_not_of(" \t\n\v\f\r")));
}

// Protobuf resolves imports against the main file. FlatBuffers tries the including file's directory, then the working directory.
Denial check_imports(const AllowList& allowed, const std::filesystem::path& main_file, bool is_protobuf) {
  const std::string_view keyword = is_protobuf ? "import" : "include";
  std::set<std::filesystem::path> seen;
  for (std::vector<std::filesystem::path> pending{main_file}; !pending.empty();) {
    const std::filesystem::path file = std::move(pending.back());
    pending.pop_back();
    if (Denial denial = check_path(allowed, file.string())) return denial;
    if (!seen.insert(file.lexically_normal()).second) continue;
    if (seen.size() > kImportedFilesMax) return fmt::format("the schema has more than {} files", kImportedFilesMax);
    std::error_code ignored;
    if (is_protobuf && !std::filesystem::exists(file, ignored)) continue;  // the well-known types are built in
    try {
      const auto names = imported_names(format::read_schema_text(file), keyword);
      if (!names) return fmt::format("{}: write each statement as `{} \"name\";`, without comments or escapes", file.string(), keyword);
      for (const std::string& name : *names) pending.push_back((is_protobuf ? main_file : file).parent_path() / name);
    } catch (const format::FormatError& error) {
      return fmt::format("{}: {}", file.string(), error.what());
    }
  }
  return std::nullopt;
}

// Loading the script runs it, so even a preview needs this check.
Denial check_python_step(const AllowList& allowed, const Tree& step) {
  const std::filesystem::path script = string_at(step, "script");
  const std::string interpreter = string_at(step, "interpreter");
  if (!script.is_absolute() || (interpreter.contains('/') && !interpreter.starts_with('/')))
    return "`script` and `interpreter` must be absolute paths that are listed together in `definitions.allowed_commands`";
  return check_command(allowed, {transform::python_interpreter(interpreter, script, {}), script.string()});
}

}  // namespace

std::optional<std::vector<std::string>> imported_names(std::string_view text, std::string_view keyword) {
  std::vector<std::string> names;
  for (std::size_t at = text.find(keyword); at != std::string_view::npos; at = text.find(keyword, at + 1)) {
    std::string_view rest = skip_schema_space(text.substr(at + keyword.size()));
    for (const std::string_view modifier : {"public", "weak"}) {
      if (rest.starts_with(modifier)) rest = skip_schema_space(rest.substr(modifier.size()));
    }
    if (rest.starts_with("//") || rest.starts_with("/*")) return std::nullopt;
    if (!rest.starts_with('"') && !rest.starts_with('\'')) continue;
    const std::size_t end = rest.find_first_of("\"'\\", 1);
    if (end == std::string_view::npos || rest[end] != rest[0] || !skip_schema_space(rest.substr(end + 1)).starts_with(';'))
      return std::nullopt;
    names.emplace_back(rest.substr(1, end - 1));
  }
  return names;
}

void restrict_formats(const AllowList& allowed, const Tree& definition, std::vector<Finding>& findings) {
  if (const Tree* steps = definition.find("transforms"); steps != nullptr && steps->get<Tree::Array>() != nullptr) {
    for (const Tree& step : *steps->get<Tree::Array>()) {
      const Denial denial = step.find("file") != nullptr ? check_path(allowed, string_at(step, "file")) : std::nullopt;
      if (denial) findings.push_back(error_at(step.find("file")->origin, fmt::format("`file` of a transform: {}", *denial)));
      if (const Denial refusal = string_at(step, "type") == "python" ? check_python_step(allowed, step) : std::nullopt)
        findings.push_back(error_at(step.origin, fmt::format("a python transform: {}", *refusal)));
    }
  }
  for (const char* side : kChainSettings) {
    const Tree* options = definition.find(side);
    if (options == nullptr) continue;
    if (const Tree* tls = options->find("tls")) {
      for (const char* key : {"ca_file", "cert_file", "key_file"}) {
        const Denial denial = tls->find(key) != nullptr ? check_path(allowed, string_at(*tls, key)) : std::nullopt;
        if (denial) findings.push_back(error_at(tls->find(key)->origin, fmt::format("`{}.tls.{}`: {}", side, key, *denial)));
      }
    }
    for (const char* key : {"schema", "reader_schema", "ca_file", "proxy_ca_file"}) {
      const Tree* value = options->find(key);
      if (value == nullptr) continue;
      const std::string path = string_at(*options, key);
      const bool is_flatbuffers = string_at(*options, "type") == "flatbuffers";
      const Denial denial =
          is_flatbuffers || path.ends_with(".proto") ? check_imports(allowed, path, !is_flatbuffers) : check_path(allowed, path);
      if (denial) findings.push_back(error_at(value->origin, fmt::format("`{}.{}`: {}", side, key, *denial)));
    }
  }
}

}  // namespace sluice::config
