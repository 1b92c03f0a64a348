// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/rest/messages.hpp"

#include <fmt/format.h>

#include "runtime/api/http/errc.hpp"
#include "runtime/base/text.hpp"
#include "runtime/modules/connect/rest/control.hpp"
#include "runtime/modules/connect/translation/json_numbers.hpp"
#include "runtime/modules/connect/translation/translate.hpp"

namespace sluice::connect {
namespace json = boost::json;

http::Response connect_json(const json::value& body, unsigned status) {
  return {.status = status, .body = json::serialize(body)};
}

http::Response connect_error(unsigned status, std::string_view message) {
  return connect_json(json::object{{"error_code", status}, {"message", message}}, status);
}

std::unexpected<Error> bad_connect_request(std::string message) {
  return fail(http::Errc::kBadRequest, std::move(message));
}

Result<json::object> request_object(const http::Request& request, bool numbers_as_text) {
  boost::system::error_code error;
  std::string_view text = request.body;
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
  json::value parsed = json::parse(text, error);
  if (!error && numbers_as_text) parsed = json::parse(with_quoted_numbers(text), error);
  if (error) return bad_connect_request("the body is not JSON: " + error.message());
  if (!parsed.is_object()) return bad_connect_request("the body must be a JSON object");
  return std::move(parsed.get_object());
}

Result<Properties> config_from(const json::object& map) {
  json::object wrapped;
  wrapped["config"] = map;
  auto config = properties_from_json(wrapped);
  if (!config) return bad_connect_request(std::move(config).error());
  return *std::move(config);
}

Result<Properties> named_config(const json::object& map, const std::string& name) {
  SLUICE_TRY(Properties config, config_from(map));
  if (const auto [included, added] = config.try_emplace("name", name); included->second != name) {
    return bad_connect_request(fmt::format("Connector name configuration ({}) doesn't match connector name in the URL ({})",
                                           clean_text(included->second, kNameInProblemBytesMax), clean_text(name, kNameInProblemBytesMax)));
  }
  return config;
}

Result<Properties> posted_config(json::object body) {
  if (!body["config"].is_object()) return bad_connect_request(R"(the body must be {"name": ..., "config": {...}})");
  const std::string name(trimmed(text_at(body["name"], "")));
  return named_config(body["config"].get_object(), name);
}

}  // namespace sluice::connect
