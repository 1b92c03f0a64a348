// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/urls/url_setting.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <boost/json.hpp>
#include <sluice/utf8.hpp>

#include "runtime/base/url_secrets.hpp"
#include "runtime/config/jobs/declaration.hpp"
#include "runtime/config/plugin_config.hpp"
#include "runtime/config/tree_json.hpp"
#include "runtime/config/urls/url_placeholders.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {
namespace json = boost::json;
namespace {

// A connector file does not depend on a valid declaration.
JobDeclaration declaration_with_schemes(const PluginConnector& plugin) {
  if (!plugin.config_schema_json.contains("schemes")) return {};
  return read_job_declaration(plugin, "").value_or(JobDeclaration());
}

// Whether the plugin itself reads URLs of this scheme, as MongoDB's driver does.
bool is_native_scheme(const std::string& name, const JobUrlScheme& scheme) {
  const json::value* const url = scheme.settings.if_contains("url");
  return url != nullptr && url->is_string() && url->get_string().starts_with(name + "://");
}

std::string url_form_text(const JobUrl& url) {
  std::vector<std::string> names;
  for (const auto& [name, scheme] : url.schemes) {
    if (!url.form.starts_with(name + "://")) names.push_back(fmt::format("`{}://`", name));
  }
  if (url.form.empty()) return fmt::format("a URL that starts with {}", fmt::join(names, " or "));
  return names.empty() ? fmt::format("`{}`", url.form) : fmt::format("`{}` (or {})", url.form, fmt::join(names, ", "));
}

std::string url_description(const JobUrl& url) {
  return fmt::format("The server, as {}.", url_form_text(url));
}

// The top-level settings that get a part of the URL.
std::vector<std::string> keys_of_url(const JobUrl& url) {
  std::vector<std::string> keys;
  for (const auto& setting : url.schemes.begin()->second.settings) {
    const json::value& pattern = setting.value();
    if (setting.key() == "url" || !pattern.is_string() || pattern == "{table}" || pattern == "{mysql_tls}") continue;
    if (std::string_view(pattern.get_string()).contains('{')) keys.emplace_back(setting.key());
  }
  return keys;
}

void require_url_instead(const JobUrl& url, const Tree& settings, Schema& schema) {
  const std::vector<std::string> keys = keys_of_url(url);
  const auto is_needed = [&](const Schema& member) { return member.is_required && std::ranges::count(keys, member.name) > 0; };
  const auto is_written = [&](const Schema& member) { return is_needed(member) && settings.find(member.name) != nullptr; };
  if (std::ranges::none_of(schema.members, is_needed) || std::ranges::any_of(schema.members, is_written)) return;
  for (Schema& member : schema.members) member.is_required = member.name == "url" || (member.is_required && !is_needed(member));
}

void remove_setting(Tree& table, std::string_view key) {
  std::erase_if(*table.get<Tree::Table>(), [&](const TreeMember& member) { return member.key == key; });
}

// Turns one URL into settings.
class UrlTranslation {
 public:
  UrlTranslation(const JobDeclaration& declaration, const Schema& schema, Tree& settings)
      : declaration_(declaration), schema_(schema), settings_(settings), written_(*settings.find("url")) {
    written_.origin.derived_from = member_path(settings_table(settings.origin), "url");
  }

  // The URL stays. Its path may mean something else, such as the database of the login, so it only fills in for a required setting.
  Result<void> complete(const JobUrlScheme& scheme, std::string_view rest) {
    const Result<ServerUrl> url = split_server_url(rest);
    if (!url || url->path.size() < 2 || !is_utf8(percent_decoded(url->path))) return {};
    json::object missing;
    for (const Schema& member : schema_.members) {
      const json::value* const pattern = scheme.settings.if_contains(member.name);
      if (member.is_required && pattern != nullptr && *pattern == "{path}" && settings_.find(member.name) == nullptr)
        missing[member.name] = percent_decoded(url->path.substr(1));
    }
    return add(missing, {}, schema_, settings_, "");
  }

  Result<void> replace(const std::string& name, const JobUrlScheme& scheme, std::string_view rest, Secrets& secrets) {
    SLUICE_TRY(ServerUrl url, split_server_url(rest));
    SLUICE_CHECK(check_characters(scheme, url, rest));
    json::object patterns;
    for (const auto& setting : scheme.settings) {
      if (!json::serialize(setting.value()).contains("{table}")) patterns[setting.key()] = setting.value();
    }
    if (!declaration_.url.token.empty() && !url.password && settings_.find("password") == nullptr) {
      url.password = std::exchange(url.user, "");
      patterns.erase("password");
      patterns[declaration_.url.token] = "{password}";
    }
    if (written_.is_external ? has_secret_default(written_, /*is_secret=*/false) : !url.password.value_or("").empty())
      secrets.literals.push_back({written_.origin, written_.origin.derived_from});
    if (!declaration_.url.below_path.empty()) move_below(percent_decoded(std::exchange(url.path, "")));

    UrlPlaceholders placeholders(name, std::move(url), scheme.port, "");
    json::value derived = std::move(patterns);
    SLUICE_CHECK(placeholders.fill(derived));
    if (const std::string part = placeholders.ignored_part(); !part.empty())
      return fail(Errc::kInvalid, fmt::format("{}:// takes no {}; write {}", name, part, url_form_text(declaration_.url)));
    json::object defaults;
    for (const JobDefaults& entry : declaration_.defaults) merge_patch(defaults, object_at(entry.file, "plugin_config"));
    remove_setting(settings_, "url");
    return add(derived.get_object(), defaults, schema_, settings_, "");
  }

 private:
  [[nodiscard]] Result<void> check_characters(const JobUrlScheme& scheme, const ServerUrl& url, std::string_view rest) const {
    if (const std::string decoded = percent_decoded(rest); !is_utf8(decoded) || decoded.contains('\0'))
      return fail(Errc::kInvalid, "the URL's escapes are not UTF-8 text; write % as %25");
    // Such a setting is shown with only its login masked, and these characters would end the login.
    if (!schema_.find("url")->is_secret && rest.find_first_of("#\" \t\r\n") != std::string_view::npos)
      return fail(Errc::kInvalid, "write # as %23, a quote as %22 and a space as %20");
    if (json::serialize(scheme.settings).contains("\"{url}\"")) return {};  // the client library checks the rest
    if (url.path.contains('*')) return fail(Errc::kInvalid, "the URL's path cannot have a wildcard; write a literal * as %2A");
    return check_url_parts(url);
  }

  void move_below(std::string directory) {
    directory.erase(0, directory.find_first_not_of('/'));
    if (directory.empty()) return;
    if (!directory.ends_with('/')) directory += '/';
    for (const std::vector<std::string>& keys : declaration_.url.below_path) {
      const auto set = std::ranges::find_if(keys, [&](const std::string& key) { return !string_at(settings_, key).empty(); });
      const std::string& key = set != keys.end() ? *set : keys.back();
      if (settings_.find(key) == nullptr) {
        Tree defaults;
        if (const Schema* rules = schema_.find(key)) fill_defaults(defaults, Schema{.kind = Kind::kTable, .members = {*rules}});
        settings_.get<Tree::Table>()->push_back({key, written_.origin, Tree(string_at(defaults, key), written_.origin)});
      }
      if (auto* const text = settings_.find(key)->get<std::string>()) text->insert(0, directory);
    }
  }

  // `table` already has the declaration's `defaults`, which the URL replaces.
  Result<void> add(const json::object& derived, const json::object& defaults, const Schema& schema, Tree& table, const std::string& path) {
    static const Schema kUndeclared{.kind = Kind::kAny};
    if (table.get<Tree::Table>() == nullptr) return {};  // validate() reports it
    for (const auto& member : derived) {
      if (member.value().is_null()) continue;
      const std::string key = member.key();
      const Schema& rules = schema.find(key) != nullptr ? *schema.find(key) : kUndeclared;
      const Tree* const present = table.find(key);
      Tree value;
      if (const json::object* const inner = member.value().if_object()) {
        value = present != nullptr ? *present : Tree(Tree::Table{}, table.origin);
        SLUICE_CHECK(add(*inner, object_at(defaults, key), rules, value, member_path(path, key)));
        if (present == nullptr && value.get<Tree::Table>()->empty()) continue;
      } else if (present != nullptr && !gives_way(tree_to_json(*present), member.value(), defaults.if_contains(key))) {
        return fail(Errc::kInvalid, fmt::format("the URL already gives `{}`; set it in only one place",
                                                member_path(settings_table(settings_.origin), member_path(path, key))));
      } else {
        SLUICE_TRY(value, typed(member.value(), rules, member_path(path, key)));
      }
      remove_setting(table, key);
      table.get<Tree::Table>()->push_back({key, written_.origin, std::move(value)});
    }
    return {};
  }

  static bool gives_way(const json::value& present, const json::value& derived, const json::value* by_default) {
    return (present.is_bool() && present == derived) || (by_default != nullptr && present == *by_default);
  }

  [[nodiscard]] Result<Tree> typed(const json::value& value, const Schema& rules, const std::string& path) const {
    if (value.is_array() &&
        std::ranges::any_of(value.get_array(), [](const json::value& item) { return item.is_null() || item.is_structured(); }))
      return fail(Errc::kInvalid, fmt::format("the URL lacks a part that `{}` needs", path));
    Tree tree = json_to_tree(value, Tree(false, written_.origin));
    tree.is_external = true;
    std::vector<Finding> findings;
    validate(tree, rules, path, findings);
    if (!findings.empty()) return fail(Errc::kInvalid, "the URL's " + findings.front().message);
    return tree;
  }

  const JobDeclaration& declaration_;
  const Schema& schema_;
  Tree& settings_;
  Tree written_;
};

}  // namespace

json::value schema_with_url(const PluginConnector& plugin) {
  boost::system::error_code no_schema;
  json::value schema = json::parse(plugin.config_schema_json, no_schema);
  const JobUrl url = declaration_with_schemes(plugin).url;
  const json::value* const open = schema.find_pointer("/additionalProperties", no_schema);
  if (url.schemes.empty() || open == nullptr || *open != false) return schema;
  const json::object own = setting_schemas(plugin);
  json::object rules = object_at(own, "url");
  if (rules.empty()) {
    rules = {{"type", "string"}, {"writeOnly", true}, {"description", url_description(url)}};
  } else if (json::string* const text = rules["description"].if_string(); text != nullptr && !url.form.empty()) {
    text->append(fmt::format(" Also takes {}.", url_form_text(url)));
  }
  if (!url.form.empty()) rules["examples"].emplace_array().emplace_back(url.form);
  rules["x-sluice-replaces"] = json::value_from(keys_of_url(url));
  json::object& properties = schema.get_object()["properties"].emplace_object();
  properties["url"] = std::move(rules);
  properties.insert(own.begin(), own.end());
  return schema;
}

void declare_url(const PluginConnector& plugin, Schema& schema) {
  if (schema.kind != Kind::kTable || schema.find("url") != nullptr) return;
  const JobUrl url = declaration_with_schemes(plugin).url;
  if (url.schemes.empty()) return;
  Schema member{.name = "url", .kind = Kind::kString, .is_secret = true};
  member.description = url_description(url);
  schema.members.insert(schema.members.begin(), std::move(member));
}

bool translate_url(const PluginConnector& plugin, Schema& schema, Tree& settings, Secrets& secrets, std::vector<Finding>& findings) {
  if (schema.kind != Kind::kTable || schema.find("url") == nullptr) return true;
  const JobDeclaration declaration = declaration_with_schemes(plugin);
  if (declaration.url.schemes.empty()) return true;
  const bool is_own = setting_schemas(plugin).contains("url");
  const Tree* const written = settings.find("url");
  if (written == nullptr) {
    if (!is_own && !settings.origin.job_table.empty()) require_url_instead(declaration.url, settings, schema);
    return true;
  }
  const Origin origin = written->origin;
  const std::string text = string_at(settings, "url");
  const auto refuse = [&](std::string_view why) {
    findings.push_back(error_at(origin, fmt::format("`{}.url`: {}", settings_table(settings.origin), why)));
    return false;
  };
  const std::size_t separator = text.find("://");
  const auto scheme = declaration.url.schemes.find(separator == std::string::npos ? "" : text.substr(0, separator));
  if (scheme == declaration.url.schemes.end() && is_own) return true;
  if (!written->is_external && text.contains("${") && has_errors(findings)) return false;  // its reference has been reported
  if (scheme == declaration.url.schemes.end()) return refuse(fmt::format("{} takes {}", plugin.id, url_form_text(declaration.url)));
  const std::string_view rest = std::string_view(text).substr(separator + 3);
  UrlTranslation translation(declaration, schema, settings);
  const Result<void> done = is_native_scheme(scheme->first, scheme->second)
                                ? translation.complete(scheme->second, rest)
                                : translation.replace(scheme->first, scheme->second, rest, secrets);
  return done.has_value() || refuse(done.error().message());
}

}  // namespace sluice::config
