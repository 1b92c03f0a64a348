// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/references.hpp"

#include <array>

#include <fmt/format.h>
#include <sluice/line_decoder.hpp>
#include <sluice/utf8.hpp>

#include "runtime/base/files.hpp"
#include "runtime/base/properties_file.hpp"
#include "runtime/base/text.hpp"
#include "runtime/config/restrictions/allow_list.hpp"
#include "runtime/config/suggest.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {
namespace {

constexpr std::uint64_t kReferencedFileBytesMax = 64 * 1024;
constexpr std::size_t kShownReferenceBytesMax = 200;
constexpr std::string_view kDefaultSeparator = ":-";

std::expected<std::string, std::string> referenced_variable(std::string_view name, std::optional<std::string_view> fallback,
                                                            const Environment& environment) {
  if (fallback && fallback->contains('{')) return std::unexpected("a default cannot contain braces");
  const auto found = environment.find(std::string(name));
  if (fallback && (found == environment.end() || found->second.empty())) return std::string(*fallback);
  if (found == environment.end()) return std::unexpected(fmt::format("environment variable {} is not set", name));
  if (!is_utf8(found->second)) return std::unexpected(fmt::format("environment variable {} is not UTF-8", name));
  return found->second;
}

std::expected<std::string, std::string> referenced_file(std::string_view path) {
  if (!path.starts_with('/')) return std::unexpected(fmt::format("the path `{}` must be absolute", path));
  auto contents = files::read(std::filesystem::path(path), kReferencedFileBytesMax);
  if (!contents) return std::unexpected(contents.error().message());
  try {
    *contents = decode_text(*contents);
  } catch (const TextError& error) {
    return std::unexpected(fmt::format("{}: {}", path, error.what()));
  }
  if (contents->ends_with('\n')) contents->pop_back();
  if (contents->ends_with('\r')) contents->pop_back();
  if (!is_utf8(*contents)) return std::unexpected(fmt::format("{} is not UTF-8", path));
  return *std::move(contents);
}

// `name` is PATH:KEY.
std::expected<std::string, std::string> referenced_property(std::string_view name) {
  const std::size_t colon = name.find(':');
  if (colon == std::string_view::npos) return std::unexpected("write it as ${properties:/path:key}");
  const std::string_view path = name.substr(0, colon);
  auto text = referenced_file(path);
  if (!text) return text;
  const auto properties = parse_properties_file(*text);
  if (!properties) return std::unexpected(fmt::format("{}: {}", path, properties.error().message()));
  const auto found = properties->find(std::string(name.substr(colon + 1)));
  if (found == properties->end()) return std::unexpected(fmt::format("{} does not have this key", path));
  return found->second;
}

bool is_scheme(std::string_view text) {
  return !text.empty() && text.find_first_not_of("abcdefghijklmnopqrstuvwxyz") == std::string_view::npos;
}

// Resolves the references of one text.
class ReferenceText {
 public:
  ReferenceText(std::string_view text, const Environment& environment, const AllowList* allowed)
      : rest_(text), environment_(environment), allowed_(allowed) {}

  // The text with everything replaced, or what is wrong. Unchanged texts give nothing.
  std::expected<std::optional<std::string>, std::string> resolve() {
    std::string out;
    bool changed = false;
    while (!rest_.empty()) {
      const std::size_t at = rest_.find("${");
      if (at == std::string_view::npos) break;
      if (at > 0 && rest_[at - 1] == '$') {
        out.append(rest_.substr(0, at - 1)).append("${");
        rest_.remove_prefix(at + 2);
        changed = true;
        continue;
      }
      out.append(rest_.substr(0, at));
      with_defaults_.append(rest_.substr(0, at));
      rest_.remove_prefix(at);
      auto value = take_reference();
      if (!value) return std::unexpected(std::move(value).error());
      changed = changed || value->has_value();
      if (*value) inserted_.push_back(**value);
      out.append(value->value_or("${"));
    }
    if (!changed) return std::nullopt;
    return out.append(rest_);
  }
  [[nodiscard]] std::vector<std::string> take_inserted() { return std::move(inserted_); }
  [[nodiscard]] Finding::Cause cause() const { return cause_; }
  [[nodiscard]] std::string with_defaults() const { return has_default_ ? with_defaults_ + std::string(rest_) : ""; }

 private:
  std::unexpected<std::string> refuse(Finding::Cause cause, std::string message) {
    cause_ = cause;
    return std::unexpected(std::move(message));
  }

  // At "${": the value, or nothing if it only looks like a reference (a template of the plugin's own, such as ${topic}).
  std::expected<std::optional<std::string>, std::string> take_reference() {
    const std::size_t colon = rest_.find_first_of(":}$", 2);
    const std::size_t end = rest_.find('}');
    const std::string_view scheme = rest_.substr(2, colon == std::string_view::npos ? 0 : colon - 2);
    const bool has_scheme = colon != std::string_view::npos && rest_[colon] == ':' && is_scheme(scheme);
    if (!has_scheme) {
      rest_.remove_prefix(2);
      return std::nullopt;
    }
    if (end == std::string_view::npos) return std::unexpected(fmt::format("`${{{}:` has no closing brace", scheme));
    std::string_view name = rest_.substr(colon + 1, end - colon - 1);
    std::optional<std::string_view> fallback;
    if (const std::size_t at = name.find(kDefaultSeparator); scheme == "env" && at != std::string_view::npos) {
      fallback = name.substr(at + kDefaultSeparator.size());
      name = name.substr(0, at);
    }
    const std::string_view literal = fallback.value_or("");
    has_default_ = has_default_ || !literal.empty();
    with_defaults_.append(literal.empty() ? "${}" : literal);
    // The default may be a secret.
    const std::string shown = clean_text(fmt::format("${{{}:{}}}", scheme, name), kShownReferenceBytesMax);
    rest_.remove_prefix(end + 1);
    if (name.empty()) return std::unexpected(fmt::format("`{}` has an empty name", shown));
    if (scheme != "env" && scheme != "file" && scheme != "properties") {
      const std::array<std::string, 3> schemes{"env", "file", "properties"};
      return std::unexpected(
          fmt::format("`{}` is an unknown kind of reference{} (write $${{ for a literal ${{)", shown, did_you_mean(scheme, schemes)));
    }
    if (allowed_ != nullptr) {
      const std::string_view target = scheme == "properties" ? name.substr(0, name.find(':')) : name;
      if (const Denial denial = (scheme == "env" ? check_variable : check_path)(*allowed_, std::string(target)))
        return refuse(Finding::Cause::kDeniedReference, fmt::format("`{}` cannot be used: {}", shown, *denial));
    }
    auto value = scheme == "env" ? referenced_variable(name, fallback, environment_)
                                 : (scheme == "file" ? referenced_file : referenced_property)(name);
    if (!value) return refuse(Finding::Cause::kUnreadableReference, fmt::format("`{}` cannot be resolved: {}", shown, value.error()));
    return *std::move(value);
  }

  std::string_view rest_;
  const Environment& environment_;
  const AllowList* allowed_;
  std::vector<std::string> inserted_;
  Finding::Cause cause_ = Finding::Cause::kOther;
  std::string with_defaults_;
  bool has_default_ = false;
};

}  // namespace

bool is_one_reference(std::string_view text) {
  const bool is_variable = text.starts_with("${env:") && !text.contains(kDefaultSeparator);  // a default is a literal value
  return (is_variable || text.starts_with("${file:") || text.starts_with("${properties:")) && text.find('}') == text.size() - 1;
}

void resolve_references(Tree& tree, const Environment& environment, std::vector<Finding>& findings, const AllowList* allowed) {
  if (auto* table = tree.get<Tree::Table>()) {
    for (TreeMember& member : *table) resolve_references(member.value, environment, findings, allowed);
  } else if (auto* items = tree.get<Tree::Array>()) {
    for (Tree& item : *items) resolve_references(item, environment, findings, allowed);
  } else if (const auto* text = tree.get<std::string>()) {
    ReferenceText references(*text, environment, allowed);
    auto resolved = references.resolve();
    if (!resolved) {
      findings.emplace_back(error_at(tree.origin, std::move(resolved).error())).cause = references.cause();
    } else if (resolved->has_value()) {
      tree.with_defaults = references.with_defaults();
      tree.value = **std::move(resolved);
      tree.is_external = true;
      tree.inserted = references.take_inserted();
    }
  }
}

}  // namespace sluice::config
