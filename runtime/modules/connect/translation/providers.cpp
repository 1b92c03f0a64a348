// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/translation/providers.hpp"

#include <array>

#include <fmt/format.h>
#include <re2/re2.h>

namespace sluice::connect {
namespace {

constexpr std::size_t kResolvedValueBytesMax = 64U << 10;
constexpr std::string_view kProviderPackage = "org.apache.kafka.common.config.provider.";

// Returns the first token of `text`, or an empty view at its end.
std::string_view first_token(std::string_view text) {
  const std::size_t start = text.find(kReferenceStart);
  const std::size_t end = text.find(kReferenceEnd, start);
  return end == std::string_view::npos ? text.substr(text.size()) : text.substr(start, end + kReferenceEnd.size() - start);
}

// Escapes only what the daemon would change, so that `${topic}` stays readable.
std::string escaped_literal(std::string_view text) {
  std::string out;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text.substr(at).starts_with("${")) {
      const std::size_t end = text.find_first_not_of("abcdefghijklmnopqrstuvwxyz", at + 2);
      if (out.ends_with('$') || (end != std::string_view::npos && text[end] == ':')) out += '$';
    }
    out += text[at];
  }
  return out;
}

// A name in upper case, or a hyphen after the colon, is the shell's ${NAME:-default}.
bool looks_like_provider(std::string_view name, std::string_view rest) {
  static const RE2 kName(R"(([A-Z][A-Z0-9_.-]*)?[a-z][\w.-]*)");
  return !rest.starts_with('-') && RE2::FullMatch({name.data(), name.size()}, kName);
}

}  // namespace

std::string Providers::reference_for(std::string_view provider, std::string_view rest, std::string& problem) const {
  std::string type;
  if (const auto declared = worker_.find(fmt::format("config.providers.{}.class", provider)); declared != worker_.end()) {
    type = trimmed(declared->second);
    if (type.starts_with(kProviderPackage)) type.erase(0, kProviderPackage.size());
  } else if (provider == "env" || provider == "file") {
    type = provider == "env" ? "EnvVarConfigProvider" : "FileConfigProvider";
  } else if (provider == "dir" || provider == "directory") {
    type = "DirectoryConfigProvider";
  }
  const std::size_t colon = rest.find(':');
  const std::string_view path = colon == std::string_view::npos ? "" : rest.substr(0, colon);
  const std::string_view key = rest.substr(colon + 1);
  if (type == "EnvVarConfigProvider") {
    if (path.empty() && !key.empty()) return fmt::format("${{env:{}}}", key);
    problem = fmt::format("write this reference as ${{{}:NAME}}", provider);
  } else if (type == "FileConfigProvider" || type == "DirectoryConfigProvider") {
    if (path.starts_with('/') && !key.empty())
      return type == "FileConfigProvider" ? fmt::format("${{properties:{}:{}}}", path, key) : fmt::format("${{file:{}/{}}}", path, key);
    problem = fmt::format("write this reference as ${{{}:/ABSOLUTE/PATH:KEY}}", provider);
  } else {
    problem = "the value uses a config provider that Sluice does not have; use ${env:NAME}, ${file:/PATH:KEY} or ${dir:/PATH:FILE}";
  }
  return {};
}

std::string Providers::mark_text(std::string_view text, std::string& problem) {
  static const RE2 kReference(R"(\$\{([^${}:]+):([^}]+)\})");
  if (text.contains(kReferenceStart) || text.contains(kReferenceEnd)) {
    problem = "the value contains U+FDD0 or U+FDD1, which are not characters";
    return {};
  }
  std::string out;
  std::array<re2::StringPiece, 3> parts;
  while (kReference.Match({text.data(), text.size()}, 0, text.size(), RE2::UNANCHORED, parts.data(), 3)) {
    const auto start = static_cast<std::size_t>(parts[0].data() - text.data());
    const std::string_view name(parts[1].data(), parts[1].size());
    const std::string_view rest(parts[2].data(), parts[2].size());
    if (!worker_.contains(fmt::format("config.providers.{}.class", name)) && !looks_like_provider(name, rest)) {
      out += text.substr(0, start + 2);
      text.remove_prefix(start + 2);
      continue;
    }
    out += text.substr(0, start);
    if (out.ends_with('$')) problem = "a reference to a config provider cannot follow a dollar sign";
    const std::string token = fmt::format("{}{}{}", kReferenceStart, references_.size(), kReferenceEnd);
    references_[token] = reference_for(name, rest, problem);
    out += token;
    text.remove_prefix(start + parts[0].size());
  }
  return out.append(text);
}

Properties Providers::mark(const Properties& values, Properties& problems) {
  Properties marked;
  for (const auto& [key, value] : values) {
    std::string problem;
    marked[key] = mark_text(value, problem);
    if (!problem.empty()) problems[key] = std::move(problem);
  }
  return marked;
}

std::expected<std::string, std::string> Providers::resolved(std::string_view marked, const ResolveReference& resolve) const {
  std::string out;
  for (std::string_view token = first_token(marked); !token.empty(); token = first_token(marked)) {
    auto value = resolve(references_.find(token)->second);
    if (!value) return value;
    if (has_reference(*value) || value->contains(kReferenceEnd) || value->contains('\0'))
      return std::unexpected("the config provider's value contains NUL, U+FDD0 or U+FDD1");
    const auto start = static_cast<std::size_t>(token.data() - marked.data());
    out.append(marked.substr(0, start)).append(*value);
    if (out.size() > kResolvedValueBytesMax) return std::unexpected("the resolved value is larger than 64 KiB");
    marked.remove_prefix(start + token.size());
  }
  return out.append(marked);
}

void Providers::write_references(boost::json::value& value) {
  if (auto* table = value.if_object()) {
    for (auto& member : *table) write_references(member.value());
  } else if (auto* items = value.if_array()) {
    for (boost::json::value& item : *items) write_references(item);
  } else if (value.is_string()) {
    std::string out;
    for (std::string_view rest = value.get_string(); !rest.empty();) {
      const std::string_view token = first_token(rest);
      const auto start = static_cast<std::size_t>(token.data() - rest.data());
      out += escaped_literal(rest.substr(0, start));
      if (const auto found = references_.find(token); found != references_.end() && !out.ends_with('$')) {
        out += found->second;
        written_.emplace(token);
      }
      rest.remove_prefix(start + token.size());
    }
    value = out;
  }
}

bool Providers::is_written(std::string_view marked) const {
  for (std::string_view token = first_token(marked); !token.empty(); token = first_token(marked)) {
    if (!written_.contains(token)) return false;
    marked.remove_prefix(static_cast<std::size_t>(token.data() - marked.data()) + token.size());
  }
  return true;
}

bool has_shell_variable(std::string_view text) {
  static const RE2 kVariable(R"(\$\{\{?[A-Z][A-Z0-9_]*[:}]|^\$[A-Z]+_[A-Z0-9_]+$)");
  return RE2::PartialMatch({text.data(), text.size()}, kVariable);
}

}  // namespace sluice::connect
