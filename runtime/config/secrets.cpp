// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/secrets.hpp"

#include <algorithm>
#include <filesystem>
#include <iterator>

#include <fmt/format.h>
#include <re2/re2.h>

#include "runtime/base/url_secrets.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {
namespace {

const Schema& any_schema(bool is_secret) {
  static const Schema kPlain{.kind = Kind::kAny};
  static const Schema kSecret{.kind = Kind::kAny, .is_secret = true};
  return is_secret ? kSecret : kPlain;
}

const Schema& member_schema(const Schema& schema, std::string_view key) {
  // A free-form map declares no keys, so the name decides, as it does when a definition is shown.
  if (schema.kind == Kind::kMap) return is_secret_name(key) ? any_schema(true) : schema.members.at(0);
  const Schema* member = schema.find(key);
  return member != nullptr ? *member : any_schema(schema.is_secret);
}

std::string secret_text(const Tree& tree) {
  if (const auto* text = tree.get<std::string>()) return *text;
  if (const auto* integer = tree.get<std::int64_t>()) return fmt::format("{}", *integer);
  return {};
}

// The credentials inside a compound secret, which a server may quote alone: "Bearer TOKEN", or "host=db password='a b'".
void add_secret_parts(std::string_view text, std::vector<std::string>& out) {
  constexpr std::size_t kPartBytesMin = 4;
  const auto add = [&](std::string_view part) {
    if (part.size() >= kPartBytesMin) out.emplace_back(part);
  };
  for (const std::string_view scheme : {"Bearer ", "Basic ", "Token ", "ApiKey ", "Splunk "}) {
    if (text.starts_with(scheme)) add(text.substr(scheme.size()));
  }
  for (std::size_t equals = text.find('='); equals != std::string_view::npos; equals = text.find('=', equals + 1)) {
    constexpr std::size_t kNameBytesMax = 32;
    const std::size_t name_bytes = std::min(equals, kNameBytesMax);
    const std::size_t start = text.find_first_not_of(' ', equals + 1);
    if (start == std::string_view::npos || !is_secret_name(text.substr(equals - name_bytes, name_bytes))) continue;
    const bool quoted = text[start] == '\'' || text[start] == '"';
    const std::string_view rest = text.substr(quoted ? start + 1 : start);
    std::size_t end = 0;
    while (end < rest.size() && (quoted ? rest[end] != text[start] : rest[end] != ' ')) end += rest[end] == '\\' ? 2U : 1U;
    add(rest.substr(0, end));
  }
}

// A connection string is declared secret because it may hold a password. Most do not.
bool is_address_only(const std::string& text) {
  static const RE2 kAddress(R"(postgres(ql)?://([\w.-]+@)?[\w.-]*(:\d+)?(/[\w.-]*)?(\?((host|port|user|sslmode)=[\w./-]+&?)+)?)"
                            R"(|mongodb(\+srv)?://[\w.,:-]+(/[\w.-]*)?(\?((replicaSet|directConnection|tls)=[\w.-]+&?)+)?)"
                            R"(|((host|port|dbname|user|sslmode)=[\w./-]+ *)+)");
  return RE2::FullMatch(text, kAddress);
}

}  // namespace

bool is_plain_entry(std::string_view table, std::string_view name, std::string_view value) {
  static const RE2 kPublicName("(?i)content-type|content-encoding|accept|accept-encoding|accept-language|user-agent");
  static const RE2 kCredentialName(
      "(?i)access|auth|bearer|code|cookie|cred|hmac|jwt|key|licen|login|otp|pass|pin|private|pw|secret|sess|sig|token");
  static const RE2 kPlainValue(R"(-?\d{1,5}(\.\d{1,5})?|[a-z]{1,8}|True|False|(?s:.{1,2}))");
  if (table != "headers" && table != "properties") return false;
  const std::string key(name);
  return RE2::FullMatch(key, kPublicName) || (!RE2::PartialMatch(key, kCredentialName) && RE2::FullMatch(std::string(value), kPlainValue));
}

bool has_secret_default(const Tree& tree, bool is_secret) {
  const std::string& text = tree.with_defaults;
  if (text.empty() || tree.origin.file.empty() || is_address_only(text)) return false;
  std::vector<std::string> found = url_secrets(text);
  if (is_secret) found.push_back(text);
  if (is_secret) add_secret_parts(text, found);
  return std::ranges::any_of(found, [](const std::string& secret) { return !secret.contains("${}"); });
}

void collect_secrets(const Tree& tree, const Schema& schema, const std::string& path, Secrets& out) {
  if (const auto* table = tree.get<Tree::Table>()) {
    for (const TreeMember& member : *table) {
      const Schema& declared = member_schema(schema, member.key);
      const std::string text = secret_text(member.value);
      const bool is_plain = declared.is_secret && schema.kind == Kind::kMap && !member.value.is_external && !text.empty() &&
                            is_plain_entry(schema.name, member.key, text);
      if (is_plain) out.plain_entries.push_back(text);
      collect_secrets(member.value, is_plain ? any_schema(false) : declared, member_path(path, member.key), out);
    }
    return;
  }
  if (const auto* items = tree.get<Tree::Array>()) {
    const Schema& item_schema = schema.kind == Kind::kArray ? schema.members.at(0) : any_schema(schema.is_secret);
    for (std::size_t i = 0; i < items->size(); ++i) collect_secrets((*items)[i], item_schema, item_path(path, i), out);
    return;
  }
  const std::string text = secret_text(tree);
  std::vector<std::string> found;
  if (tree.get<std::string>() != nullptr) found = url_secrets(text);
  if (schema.is_secret && !text.empty()) found.push_back(text);
  if (schema.is_secret) add_secret_parts(text, found);
  // An environment variable that overrides the key has inserted the whole value.
  for (const std::string& part : tree.is_external&& tree.inserted.empty() ? std::vector{text} : tree.inserted)
    std::ranges::copy(url_target_secrets(text, part), std::back_inserter(found));
  // Of "Bearer ${env:TOKEN}" the token alone may come up somewhere.
  if (schema.is_secret)
    std::ranges::copy_if(tree.inserted, std::back_inserter(found), [&](const std::string& part) { return !part.empty() && part != text; });
  if (has_secret_default(tree, schema.is_secret)) out.literals.push_back({tree.origin, path});
  if (found.empty()) return;
  out.values.insert(out.values.end(), found.begin(), found.end());
  if (!tree.is_external && !tree.origin.file.empty() && !is_address_only(text)) out.literals.push_back({tree.origin, path});
}

void warn_of_literals(const std::string& file, const std::vector<LiteralSecret>& literals, std::vector<Finding>& findings) {
  std::error_code error;
  const auto mode = std::filesystem::status(file, error).permissions();
  if (error || (mode & std::filesystem::perms::others_read) == std::filesystem::perms::none) return;
  for (const LiteralSecret& literal : literals) {
    findings.push_back(
        {.severity = Severity::kWarning,
         .origin = literal.origin,
         .message = fmt::format(
             "the secret `{}` is in plain text in a world-readable file: use ${{env:NAME}} or ${{file:/path}}, or run chmod o-r {}",
             literal.path, file)});
  }
}

}  // namespace sluice::config
