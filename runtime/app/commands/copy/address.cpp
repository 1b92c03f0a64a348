// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/address.hpp"

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <initializer_list>
#include <ranges>
#include <system_error>
#include <vector>

#include <pwd.h>
#include <unistd.h>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <boost/json.hpp>

#include "runtime/base/host_port.hpp"
#include "runtime/base/url_secrets.hpp"
#include "runtime/config/jobs/declaration.hpp"

namespace sluice::app {
namespace {

std::string first_variable(const config::Environment& environment, std::initializer_list<const char*> names) {
  for (const char* name : names) {
    if (const auto found = environment.find(name); found != environment.end() && !found->second.empty()) return found->second;
  }
  return {};
}

Result<ServerUrl> split_database_url(std::string_view rest) {
  ServerUrl url;
  std::string_view authority = rest.substr(0, rest.find_first_of("/?"));
  rest.remove_prefix(authority.size());
  if (rest.substr(0, rest.find('=')).contains('@'))
    return fail(Errc::kInvalidArgument, "the URL has an @ after its host; in a password, write / as %2F and ? as %3F");
  if (const std::size_t at = authority.rfind('@'); at != std::string_view::npos) {
    const std::string_view login = authority.substr(0, at);
    url.user = login.substr(0, login.find(':'));
    if (url.user.size() < login.size()) url.password = login.substr(url.user.size() + 1);
    authority.remove_prefix(at + 1);
  }
  url.hosts = authority;
  for (const auto host : std::views::split(authority, ',')) {
    const std::string_view text(host.begin(), host.end());
    const std::size_t colon = text.ends_with(']') ? std::string_view::npos : text.rfind(':');
    if (colon != std::string_view::npos && text.find_first_not_of("0123456789", colon + 1) != std::string_view::npos)
      return fail(Errc::kInvalidArgument, "the URL's port is not a number; in a password, write / as %2F and ? as %3F");
  }
  url.path = rest.substr(0, rest.find('?'));
  rest.remove_prefix(std::min(rest.size(), url.path.size() + 1));
  for (const auto part : std::views::split(rest, '&')) {
    std::string parameter(part.begin(), part.end());
    if (parameter.starts_with("sslpassword=")) return fail(Errc::kInvalidArgument, "use the setting tls.key_password for `sslpassword`");
    if (parameter.starts_with("password=")) {
      url.password = parameter.substr(parameter.find('=') + 1);
    } else {
      url.parameters.push_back(std::move(parameter));
    }
  }
  return url;
}

// The parameters of MySQL's client. Without a mode, a CA means VERIFY_CA.
Result<boost::json::object> mysql_tls_settings(const ServerUrl& url) {
  boost::json::object tls;
  std::string mode;
  for (const std::string& parameter : url.parameters) {
    const std::string name = parameter.substr(0, parameter.find('='));
    const std::string value = percent_decoded(parameter.substr(std::min(parameter.size(), name.size() + 1)));
    if ((name != "ssl-mode" && name != "ssl-ca" && name != "ssl-cert" && name != "ssl-key") || value.empty()) {
      return fail(
          Errc::kInvalidArgument,
          "a mysql:// URL takes only values for ssl-mode, ssl-ca, ssl-cert and ssl-key; use --source-option or --destination-option");
    }
    if (name == "ssl-mode") {
      mode = value;
      for (char& c : mode) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
      continue;
    }
    std::error_code error;
    tls[name.substr(name.find('-') + 1) + "_file"] = config_literal(std::filesystem::absolute(value, error).string());
    if (error) return fail(errno_error(error.value(), "cannot find the current directory"));
  }
  if (mode == "verify_identity") {
    tls["enabled"] = true;
  } else if (!mode.empty() && mode != "verify_ca" && mode != "required" && mode != "preferred" && mode != "disabled") {
    return fail(Errc::kInvalidArgument, "ssl-mode must be DISABLED, PREFERRED, REQUIRED, VERIFY_CA or VERIFY_IDENTITY");
  } else if (tls.contains("ca_file") && mode != "disabled") {
    tls["verify_hostname"] = false;
  } else if (!tls.empty() && mode == "disabled") {
    return fail(Errc::kInvalidArgument, "ssl-mode=DISABLED contradicts the URL's other parameters");
  } else if (mode == "verify_ca" || !tls.empty()) {
    return fail(Errc::kInvalidArgument, "ssl-mode=VERIFY_CA and a client certificate need ssl-ca=FILE, such as the server's ca.pem");
  } else if (!mode.empty()) {
    tls["mode"] = mode;
  }
  return tls;
}

Result<boost::json::object> mysql_url_settings(const ServerUrl& url, const config::Environment& environment) {
  SLUICE_TRY(boost::json::object tls, mysql_tls_settings(url));
  if (url.path.size() < 2) return fail(Errc::kInvalidArgument, "the URL names no database; write mysql://USER@HOST/DATABASE");
  std::string server = url.hosts.empty() ? "localhost" : url.hosts;
  const std::string port = first_variable(environment, {"MYSQL_TCP_PORT"});
  if (!port.empty() && (server.ends_with(']') || !server.contains(':'))) server += ":" + port;
  const auto parts = split_host_port(server);
  if (!parts) return fail(Errc::kInvalidArgument, "the URL has no valid host and port; write mysql://USER@HOST:PORT/DATABASE");
  const std::string_view host = parts->host.starts_with('[') ? parts->host.substr(1, parts->host.size() - 2) : parts->host;
  const passwd* const account = url.user.empty() ? getpwuid(geteuid()) : nullptr;
  boost::json::object settings{{"host", config_literal(host)},
                               {"port", parts->port.value_or(3306)},
                               {"database", config_literal(percent_decoded(url.path.substr(1)))},
                               {"username", config_literal(account != nullptr ? account->pw_name : percent_decoded(url.user))}};
  if (!tls.empty()) settings["tls"] = std::move(tls);
  if (environment.contains("MYSQL_PWD")) settings["password"] = "${env:MYSQL_PWD}";
  return settings;
}

Result<void> check_declared_url(const ServerUrl& url) {
  const auto is_host_character = [](unsigned char c) {
    return std::isalnum(c) != 0 || std::string_view(".-_:[]").contains(static_cast<char>(c));
  };
  for (const auto part : std::views::split(url.hosts, ',')) {
    const std::string_view host(part.begin(), part.end());
    if (!split_host_port(host) || !std::ranges::all_of(host, is_host_character))
      return fail(Errc::kInvalidArgument, "the URL has no valid host and port");
  }
  for (const std::string& parameter : url.parameters) {
    if (is_secret_name(percent_decoded(parameter.substr(0, parameter.find('=')))))
      return fail(Errc::kInvalidArgument, "a parameter of the URL is a secret; pass it with --destination-option");
  }
  // Sinks read braces as name templates, and have no common way to escape them.
  const std::string target = fmt::format("{}{}", url.path, fmt::join(url.parameters, "&"));
  if (target.contains('#') || percent_decoded(target).find_first_of("{}") != std::string::npos)
    return fail(Errc::kInvalidArgument, "the URL's path and parameters must not contain {, } or #");
  return {};
}

Result<CopyAddress> parse_database_address(std::string_view scheme, std::string_view rest, const std::string& password_variable,
                                           const config::Environment& environment) {
  SLUICE_TRY(const ServerUrl url, split_database_url(rest));
  CopyAddress address{.shown = url.without_password(scheme), .password_variable = password_variable};
  if (!url.path.empty()) address.database = percent_decoded(url.path.substr(1));
  if (scheme == "postgres" || scheme == "postgresql") {
    if (address.database.empty()) address.database = first_variable(environment, {"PGDATABASE"});
    address.kind = CopyAddress::Kind::kPostgres;
    address.settings["connection"] = config_literal(address.shown);
    address.identity = url.without_password("postgres");
    for (const char* name : {"PGHOST", "PGHOSTADDR", "PGPORT", "PGDATABASE", "PGSERVICE", "PGUSER"})
      address.identity += "\n" + first_variable(environment, {name});
  } else if (scheme == "mysql" || scheme == "mariadb") {
    address.kind = CopyAddress::Kind::kMysql;
    SLUICE_TRY(address.settings, mysql_url_settings(url, environment));
    boost::json::object server = address.settings;
    server.erase("password");
    server.erase("tls");
    address.identity = boost::json::serialize(server);
  } else {
    SLUICE_CHECK(check_declared_url(url));
    address.kind = CopyAddress::Kind::kDeclared;
    address.scheme = scheme;
    address.url = url;
    address.identity = address.shown;
  }
  if (url.password) address.password = percent_decoded(*url.password);
  if (url.password || environment.contains(password_variable)) address.settings["password"] = "${env:" + password_variable + "}";
  return address;
}

Result<CopyAddress> parse_bucket_address(std::string_view rest, const config::Environment& environment) {
  const std::string_view bucket = rest.substr(0, rest.find('/'));
  if (bucket.empty() || bucket.find_first_of(":@") != std::string_view::npos) {
    return fail(
        Errc::kInvalidArgument,
        "write s3://BUCKET/PREFIX, with credentials in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and a server in AWS_ENDPOINT_URL");
  }
  CopyAddress address{.kind = CopyAddress::Kind::kS3,
                      .shown = fmt::format("s3://{}", rest),
                      .path = std::string(rest.substr(std::min(rest.size(), bucket.size() + 1))),
                      .settings = {{"bucket", config_literal(bucket)}}};
  while (address.path.ends_with('/')) address.path.pop_back();
  const std::string endpoint = first_variable(environment, {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"});
  // Null removes the example that the plugin declares.
  address.settings["url"] = endpoint.empty() ? boost::json::value() : boost::json::value(config_literal(endpoint));
  if (const std::string region = first_variable(environment, {"AWS_REGION", "AWS_DEFAULT_REGION"}); !region.empty())
    address.settings["aws"] = boost::json::object{{"region", config_literal(region)}};
  address.identity = fmt::format("{}\ns3://{}/{}", endpoint, bucket, address.path);
  return address;
}

Result<CopyAddress> parse_local_address(std::string_view text) {
  std::error_code error;
  const std::string_view first_name = text.substr(0, text.find('/'));
  const bool resembles_server = first_name.contains(':') || text.contains("dbname=") || text.contains("password=");
  if (text.empty() || text == "-" || (resembles_server && !text.starts_with("./") && !std::filesystem::exists(text, error))) {
    return fail(Errc::kInvalidArgument,
                "expected a path, postgres://HOST/DATABASE, mysql://HOST/DATABASE or s3://BUCKET/PREFIX; start an unusual path with ./");
  }
  const std::filesystem::path absolute = std::filesystem::absolute(text, error);
  if (error) return fail(errno_error(error.value(), "cannot find the current directory"));
  // Symbolic links are resolved above the last name only, because that name becomes the table's.
  std::filesystem::path path = absolute.has_filename() ? absolute : absolute.parent_path();
  const bool is_dots = path.filename() == "." || path.filename() == "..";
  path = is_dots ? std::filesystem::weakly_canonical(path, error)
                 : std::filesystem::weakly_canonical(path.parent_path(), error) / path.filename();
  if (error) return fail(errno_error(error.value(), fmt::format("cannot resolve {}", absolute.string())));
  return CopyAddress{.shown = std::string(text), .path = path.string(), .identity = path.string()};
}

}  // namespace

std::string ServerUrl::without_password(std::string_view scheme) const {
  return fmt::format("{}://{}{}{}{}{}{}", scheme, user, user.empty() ? "" : "@", hosts, path, parameters.empty() ? "" : "?",
                     fmt::join(parameters, "&"));
}

std::string config_literal(std::string_view text) {
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text.substr(i).starts_with("${")) out += '$';
    out += text[i];
  }
  return out;
}

Result<CopyAddress> parse_copy_address(std::string_view text, const std::string& password_variable,
                                       const config::Environment& environment) {
  const std::size_t separator = text.find("://");
  if (separator == std::string_view::npos) return parse_local_address(text);
  const std::string_view scheme = text.substr(0, separator);
  const std::string_view rest = text.substr(separator + 3);
  if (scheme == "s3") return parse_bucket_address(rest, environment);
  if (config::is_url_scheme(scheme)) return parse_database_address(scheme, rest, password_variable, environment);
  return fail(Errc::kInvalidArgument, "a URL must start with a scheme in lower case, such as postgres://");
}

}  // namespace sluice::app
