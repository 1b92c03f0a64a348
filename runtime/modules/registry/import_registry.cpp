// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/registry/import_registry.hpp"

#include <algorithm>
#include <vector>

#include <fmt/format.h>
#include <boost/json.hpp>
#include <sluice/base64.hpp>
#include <sluice/http_client.hpp>

#include "runtime/api/http/errc.hpp"
#include "runtime/base/files.hpp"
#include "runtime/base/text.hpp"
#include "runtime/modules/registry/server/errc.hpp"

namespace sluice::app {
namespace {

constexpr std::size_t kListedRegistryProblemsMax = 50;

bool is_set_in_registry(const boost::json::value& value) {
  if (value.is_object())
    return std::ranges::any_of(value.get_object(), [](const auto& field) { return is_set_in_registry(field.value()); });
  if (value.is_array()) return !value.get_array().empty();
  return !value.is_null() && value != boost::json::value(false) && value != boost::json::value("");
}

struct RegistryItem {
  std::string label{};
  boost::json::object body{};
};

// Reads another registry. Throws std::exception if a response has the wrong shape.
class OldRegistry {
 public:
  OldRegistry(const ImportRegistryOptions& options, std::string authorization)
      : url_(options.url.substr(0, options.url.find_last_not_of('/') + 1)), authorization_(std::move(authorization)) {
    http_.max_body = Size{64U << 20};
    http_.ca_file = options.ca_file;
  }

  Result<void> read() {
    SLUICE_TRY(const boost::json::value names, get("/subjects?deleted=true", false));
    SLUICE_TRY(const boost::json::value contexts, get("/contexts", true));
    for (const boost::json::value& context : contexts.is_array() ? contexts.get_array() : boost::json::array()) {
      if (context.as_string() != ".") unsupported.push_back("the context " + boost::json::serialize(context));
    }
    SLUICE_CHECK(read_config("/config", nullptr, "the global config"));
    for (const boost::json::value& name : names.as_array()) {
      if (!name.as_string().starts_with(":.")) SLUICE_CHECK(read_subject(name));
    }
    return {};
  }

  std::vector<RegistryItem> items;
  std::vector<std::string> unsupported;
  std::size_t subjects = 0;
  std::size_t versions = 0;

 private:
  // Null for a 404 if `may_be_absent`.
  [[nodiscard]] Result<boost::json::value> get(const std::string& path, bool may_be_absent) const {
    const std::string url = url_ + path;
    std::vector<HttpHeader> headers{{"Accept", "application/vnd.schemaregistry.v1+json, application/json"},
                                    {"Confluent-Accept-Unknown-Properties", "true"}};
    if (!authorization_.empty()) headers.push_back({"Authorization", authorization_});
    const HttpResult response = http_perform_once(http_, {.method = "GET", .url = url, .headers = headers, .literal_path = true}, {});
    if (response.end != HttpEnd::kAnswered) return fail(registry::Errc::kOldRegistry, fmt::format("GET {}: {}", path, response.problem));
    if (response.status == 404 && may_be_absent) return boost::json::value();
    boost::system::error_code error;
    boost::json::value parsed = boost::json::parse(response.body, error);
    if (response.status == 200 && !error) return parsed;
    return fail(registry::Errc::kOldRegistry,
                fmt::format("GET {} returned HTTP {}: {}", path, response.status, clean_text(response.body, 300)));
  }

  Result<void> read_config(const std::string& path, const boost::json::value& subject, const std::string& label) {
    SLUICE_TRY(const boost::json::value config, get(path, true));
    if (config.is_null()) return {};
    boost::json::object body{{"subject", subject}};
    for (const auto& field : config.as_object()) {
      const std::string_view key = field.key();
      if (key == "compatibilityLevel" || key == "compatibility" || key == "normalize") {
        body[key == "normalize" ? key : "compatibility"] = field.value();
      } else if (is_set_in_registry(field.value())) {
        unsupported.push_back(fmt::format("`{}` in {}", clean_text(key, 100), label));
      }
    }
    items.push_back({label, std::move(body)});
    return {};
  }

  Result<void> read_subject(const boost::json::value& name) {
    const std::string encoded = http::encode_component(name.as_string());
    const std::string label = "subject " + boost::json::serialize(name);
    const std::string path = fmt::format("/subjects/{}/versions", encoded);
    SLUICE_TRY(const boost::json::value all, get(path + "?deleted=true", false));
    SLUICE_TRY(const boost::json::value live, get(path, true));
    for (const boost::json::value& number : all.as_array()) {
      SLUICE_TRY(const boost::json::value found, get(fmt::format("{}/{}?deleted=true", path, number.as_int64()), false));
      RegistryItem item{fmt::format("version {} of {}", number.as_int64(), label),
                        {{"subject", name}, {"version", number}, {"id", found.at("id")}, {"schema", found.at("schema")}}};
      item.body["deleted"] = live.is_null() || std::ranges::count(live.as_array(), number) == 0;
      for (const auto& field : found.as_object()) {
        const std::string_view key = field.key();
        if (key == "schemaType" || key == "references") item.body[key] = field.value();
        if ((key == "metadata" || key == "ruleSet") && is_set_in_registry(field.value()))
          unsupported.push_back(fmt::format("`{}` in {}", key, item.label));
      }
      items.push_back(std::move(item));
      ++versions;
    }
    ++subjects;
    return read_config("/config/" + encoded, name, "the config of " + label);
  }

  std::string url_;
  std::string authorization_;
  HttpOptions http_;
};

Result<std::string> old_registry_authorization(const std::string& file) {
  if (file.empty()) return std::string();
  SLUICE_TRY(std::string login, files::read(file, 16U << 10));
  login.erase(login.find_last_not_of("\r\n") + 1);
  if (login.empty() || login.find_first_of("\r\n") != std::string::npos)
    return fail(sluice::Errc::kInvalidArgument, fmt::format("{} must hold one line: USER:PASSWORD, or a bearer token", file));
  return login.contains(':') ? "Basic " + base64_encode(login) : "Bearer " + login;
}

std::string registry_problem_list(std::vector<std::string> problems) {
  const std::size_t count = problems.size();
  problems.resize(std::min(count, kListedRegistryProblemsMax));
  if (count > problems.size()) problems.push_back(fmt::format("and {} more", count - problems.size()));
  return fmt::format("\n  {}", fmt::join(problems, "\n  "));
}

// Returns the items that the daemon lacks.
Result<std::vector<const RegistryItem*>> check_registry_items(const Remote& remote, const std::vector<RegistryItem>& items) {
  std::vector<const RegistryItem*> missing;
  std::vector<std::string> problems;
  for (const RegistryItem& item : items) {
    boost::json::object body = item.body;
    body["dry_run"] = true;
    const auto checked = remote.post("/api/v1/import/schemas", body);
    if (checked) {
      if (checked->at("changed").as_bool()) missing.push_back(&item);
      continue;
    }
    const auto is_about_item = [](const auto& pair) { return pair.second == "registry.conflict" || pair.second == "http.bad_request"; };
    if (std::ranges::none_of(checked.error().context(), is_about_item)) return fail(checked.error());
    problems.push_back(fmt::format("{}: {}", item.label, checked.error().message()));
  }
  if (problems.empty()) return missing;
  return fail(registry::Errc::kConflict, "nothing was imported, because of these conflicts:" + registry_problem_list(std::move(problems)));
}

// Runs last, because a schema parses only once its references are there. A dry run therefore skips schemas with references.
Result<std::vector<std::string>> unparsable_registry_items(const Remote& remote, const std::vector<RegistryItem>& items, bool dry_run) {
  std::vector<std::string> problems;
  for (const RegistryItem& item : items) {
    boost::json::object body = item.body;
    if (!body.contains("schema") || (dry_run && is_set_in_registry(body["references"]))) continue;
    body["dry_run"] = true;
    SLUICE_TRY(const boost::json::value checked, remote.post("/api/v1/import/schemas", body));
    if (const boost::json::value* error = checked.as_object().if_contains("parse_error"))
      problems.push_back(fmt::format("{}: {}", item.label, clean_text(error->as_string(), 300)));
  }
  return problems;
}

}  // namespace

Result<ExitCode> import_registry(const Console& console, const ServerOptions& server, const ImportRegistryOptions& options) {
  if (!options.url.starts_with("http://") && !options.url.starts_with("https://"))
    return fail(sluice::Errc::kInvalidArgument, "--from must be an http:// or https:// URL");
  SLUICE_TRY(const Remote remote, Remote::find(server));
  SLUICE_TRY(std::string authorization, old_registry_authorization(options.login_file));
  OldRegistry old(options, std::move(authorization));
  try {
    SLUICE_CHECK(old.read());
  } catch (const std::exception&) {
    return fail(registry::Errc::kOldRegistry, "a response is not that of a Confluent-compatible schema registry");
  }
  if (!old.unsupported.empty() && !options.drop_unsupported) {
    return fail(sluice::Errc::kInvalidArgument, "nothing was imported; --drop-unsupported leaves out what Sluice does not support:" +
                                                    registry_problem_list(old.unsupported));
  }
  for (const std::string& item : old.unsupported) console.warn("left out: " + item);
  SLUICE_TRY(std::vector<const RegistryItem*> missing, check_registry_items(remote, old.items));
  // The highest id goes first, so that a client that registers meanwhile gets none of the others.
  std::ranges::sort(missing, std::greater(),
                    [](const RegistryItem* item) { return item->body.contains("id") ? item->body.at("id").to_number<std::int64_t>() : 0; });
  for (const RegistryItem* item : missing) {
    if (!options.dry_run) SLUICE_CHECK(remote.post("/api/v1/import/schemas", item->body));
  }
  SLUICE_TRY(const std::vector<std::string> unparsable, unparsable_registry_items(remote, old.items, options.dry_run));
  console.print_result(boost::json::object{{"subjects", old.subjects},
                                           {"versions", old.versions},
                                           {"changes", missing.size()},
                                           {"dry_run", options.dry_run},
                                           {"unparsable", boost::json::array(unparsable.begin(), unparsable.end())}},
                       fmt::format("Read {} version(s) of {} subject(s). {} {} version(s) and setting(s).\n", old.versions, old.subjects,
                                   options.dry_run ? "Would import" : "Imported", missing.size()));
  for (const std::string& problem : unparsable) console.warn("keeps its id, but cannot be parsed: " + problem);
  return ExitCode::kOk;
}

}  // namespace sluice::app
