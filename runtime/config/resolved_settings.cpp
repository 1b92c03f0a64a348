// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/resolved_settings.hpp"

#include <algorithm>
#include <functional>

#include <fmt/format.h>
#include <sluice/duration.hpp>
#include <sluice/size.hpp>

#include "runtime/base/url_secrets.hpp"
#include "runtime/config/toml/toml_reader.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {
namespace {

constexpr std::string_view kOmittedSecret = "***";

std::string canonical_scalar(const Tree& tree, Kind kind) {
  if (const auto* flag = tree.get<bool>()) return fmt::to_string(*flag);
  if (const auto* integer = tree.get<std::int64_t>()) return fmt::to_string(*integer);
  if (const auto* number = tree.get<double>()) return fmt::to_string(*number);
  const auto& text = std::get<std::string>(tree.value);
  const auto duration = kind == Kind::kDuration || kind == Kind::kPolicy ? parse_duration(text) : std::nullopt;
  if (duration) return format_duration(*duration);
  const auto size = kind == Kind::kSize ? parse_size(text) : std::nullopt;
  return size ? fmt::to_string(size->bytes) : text;
}

// Transforms and free-form maps declare no keys. Their secrets are recognized by name.
const Schema& schema_below(const Schema& schema, std::string_view key) {
  static const Schema kUndescribed{.kind = Kind::kAny};
  static const Schema kUndescribedSecret{.kind = Kind::kAny, .is_secret = true};
  if (schema.kind == Kind::kMap && is_secret_name(key)) return kUndescribedSecret;
  if (schema.kind == Kind::kMap || schema.kind == Kind::kArray) return schema.members.at(0);
  if (const Schema* member = schema.find(key)) return *member;
  const bool is_secret = schema.is_secret || key.ends_with("secret") || key.ends_with("password") || key.ends_with("token");
  return is_secret ? kUndescribedSecret : kUndescribed;
}

void add_resolved(const Tree& tree, const Schema& schema, const std::string& path, ResolvedSettings& out);

void add_resolved_value(const Tree& tree, const Schema& schema, const std::string& path, ResolvedSettings& out) {
  if (const auto* table = tree.get<Tree::Table>()) {
    const bool is_ordered = path.ends_with(".fields");  // a transform applies these in the order of the file
    for (std::size_t i = 0; i < table->size(); ++i) {
      const TreeMember& member = (*table)[i];
      add_resolved(member.value, schema_below(schema, member.key), member_path(is_ordered ? item_path(path, i) : path, member.key), out);
    }
  } else if (const auto* items = tree.get<Tree::Array>()) {
    for (std::size_t i = 0; i < items->size(); ++i) add_resolved((*items)[i], schema_below(schema, ""), item_path(path, i), out);
    if (items->empty()) out[path] = {"[]"};
  } else {
    const std::string value = canonical_scalar(tree, schema.kind);
    out[path] = {value, schema.is_secret, tree.is_external || value.contains("://")};
  }
}

void add_resolved(const Tree& tree, const Schema& schema, const std::string& path, ResolvedSettings& out) {
  ResolvedSettings given;
  add_resolved_value(tree, schema, path, given);
  if (!schema.default_toml.empty() && !schema.is_secret) {
    const auto parsed = parse_toml("default = " + schema.default_toml, {});
    ResolvedSettings fallback;
    if (parsed) add_resolved_value(*parsed->find("default"), schema, path, fallback);
    if (settings_text(given) == settings_text(fallback)) return;
  }
  out.merge(given);
}

}  // namespace

ResolvedSettings resolve_settings(const Tree& tree, const Schema& schema) {
  ResolvedSettings out;
  add_resolved_value(tree, schema, "", out);
  return out;
}

std::string settings_text(const ResolvedSettings& settings) {
  std::string text;
  for (const auto& [path, setting] : settings) text += fmt::format("{}:{}={}:{}\n", path.size(), path, setting.value.size(), setting.value);
  return text;
}

std::string settings_text_without(const ResolvedSettings& settings, std::vector<std::string> secrets) {
  std::erase(secrets, "");
  std::ranges::sort(secrets, std::greater(), [](const std::string& secret) { return secret.size(); });
  ResolvedSettings masked = settings;
  for (auto& [path, setting] : masked) {
    if (setting.is_secret) setting.value = kOmittedSecret;
    if (setting.is_secret || !setting.may_hold_secret) continue;
    for (const std::string& secret : secrets) {
      for (auto at = setting.value.find(secret); at != std::string::npos; at = setting.value.find(secret, at + kOmittedSecret.size()))
        setting.value.replace(at, secret.size(), kOmittedSecret);
    }
  }
  return settings_text(masked);
}

}  // namespace sluice::config
