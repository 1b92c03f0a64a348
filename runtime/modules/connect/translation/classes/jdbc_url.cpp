// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/translation/classes/jdbc_url.hpp"

#include <algorithm>
#include <charconv>
#include <set>

#include <fmt/format.h>
#include <sluice/utf8.hpp>

#include "core/base/parse_number.hpp"
#include "runtime/base/text.hpp"
#include "runtime/modules/connect/translation/classes/driver_options.hpp"

namespace sluice::connect {
namespace {

constexpr std::string_view kJdbcUrlKey = "connection.url";

// A message never quotes a value, which may be a password.
struct JdbcUrlError : std::runtime_error {
  using std::runtime_error::runtime_error;
};

std::vector<std::string_view> jdbc_url_parts(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  while (!text.empty()) {
    const std::string_view part = text.substr(0, text.find(separator));
    if (!part.empty()) parts.push_back(part);
    text.remove_prefix(std::min(text.size(), part.size() + 1));
  }
  return parts;
}

std::string jdbc_lower_case(std::string text) {
  for (char& c : text) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return text;
}

// As Java's URLDecoder.
std::string jdbc_url_decoded(std::string_view text) {
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    unsigned byte = static_cast<unsigned char>(text[i] == '+' ? ' ' : text[i]);
    if (text[i] == '%') {
      const std::string_view digits = text.substr(i + 1, 2);
      if (std::from_chars(digits.data(), digits.data() + digits.size(), byte, 16).ptr - digits.data() != 2 || byte == 0)
        throw JdbcUrlError("the URL has an invalid % escape");
      i += 2;
    }
    out += static_cast<char>(byte);
  }
  if (!is_utf8(out) || has_reference(out) || out.contains(kReferenceEnd)) throw JdbcUrlError("an escape in the URL is not UTF-8 text");
  return out;
}

// //HOST[:PORT][,...][/DATABASE][?NAME=VALUE[&...]]
class JdbcUrl {
 public:
  struct Host {
    std::string name;
    std::uint16_t port;
  };

  JdbcUrl(std::string_view text, std::uint16_t default_port) {
    const std::string_view path = text.substr(0, text.find('?'));
    const std::size_t slash = std::min(path.find('/', 2), path.size());
    if (!path.starts_with("//") || slash == 2) throw JdbcUrlError("write the URL as jdbc:DRIVER://HOST:PORT/DATABASE");
    for (const std::string_view host : jdbc_url_parts(path.substr(2, slash - 2), ',')) add_host(host, default_port);
    if (hosts.empty()) throw JdbcUrlError("the URL has no host");
    if (path.find_first_of(";&=@", slash) != std::string_view::npos)
      throw JdbcUrlError("the URL's database has one of ;&=@ without a % escape; write parameters as ?NAME=VALUE&NAME=VALUE");
    database = jdbc_url_decoded(path.substr(std::min(slash + 1, path.size())));
    bool follows_password = false;
    for (const std::string_view item : jdbc_url_parts(text.substr(std::min(text.size(), path.size() + 1)), '&')) {
      const std::size_t equals = std::min(item.find('='), item.size());
      const std::string name(item.substr(0, equals));
      const bool is_password = jdbc_lower_case(name).contains("password");
      if ((is_password ? std::string_view(name) : item).find_first_of(";?") != std::string_view::npos)
        throw JdbcUrlError("separate the URL's parameters with &, and write ; as %3B and ? as %3F");
      parameters_[name] = jdbc_url_decoded(item.substr(std::min(equals + 1, item.size())));
      if (follows_password) after_password_.insert(name);
      follows_password = follows_password || is_password;
    }
  }

  std::optional<std::string> take(std::string_view name) {
    auto node = parameters_.extract(std::string(name));
    return node ? std::optional(std::move(node.mapped())) : std::nullopt;
  }
  // In lower case.
  std::string take_word(std::string_view name, std::string_view fallback = {}) {
    return jdbc_lower_case(take(name).value_or(std::string(fallback)));
  }
  // As MySQL's driver reads a boolean.
  std::optional<bool> take_flag(std::string_view name) {
    if (!parameters_.contains(name)) return std::nullopt;
    const std::string word = take_one_of(name, "true false yes no");
    return word == "true" || word == "yes";
  }
  // `allowed` is separated by spaces. Returns the first one for a missing parameter.
  std::string take_one_of(std::string_view name, std::string_view allowed) {
    const auto words = jdbc_url_parts(allowed, ' ');
    std::string word = take_word(name, words.front());
    if (std::ranges::count(words, word) == 0) throw JdbcUrlError(fmt::format("the URL parameter {} must be one of: {}", name, allowed));
    return word;
  }
  // Checks the parameters that were not taken. `harmless` is separated by spaces.
  void finish(Job& job, bool is_mysql, std::string_view harmless) {
    for (const std::string_view name : jdbc_url_parts(harmless, ' ')) take(name);
    std::set<std::string> ignored;
    for (const auto& [name, value] : parameters_) {
      if (is_significant_driver_option(is_mysql, name, value))
        throw JdbcUrlError(fmt::format("Sluice does not support the URL parameter {}", name));
      // The rest of a password with an unescaped & looks like a name.
      const bool may_be_secret = value.empty() || after_password_.contains(name);
      ignored.insert(may_be_secret ? "one that may be part of a password (write & in a password as %26)" : clean_text(name, 60));
    }
    if (!ignored.empty())
      job.warnings.push_back(fmt::format("Sluice ignores these parameters of {}: {}", kJdbcUrlKey, fmt::join(ignored, ", ")));
  }

  std::vector<Host> hosts;
  std::string database;

 private:
  void add_host(std::string_view text, std::uint16_t port) {
    if (const std::size_t colon = text.rfind(':'); colon != std::string_view::npos && !text.ends_with(']')) {
      port = parse_number<std::uint16_t>(text.substr(colon + 1)).value_or(0);
      text = text.substr(0, colon);
    }
    if (text.starts_with('[') && text.ends_with(']')) text = text.substr(1, text.size() - 2);
    if (port == 0 || text.empty() || text.find_first_of("@()=; []") != std::string_view::npos)
      throw JdbcUrlError("a host in the URL is not HOST or HOST:PORT; give the user and password as parameters");
    hosts.push_back({std::string(text), port});
  }

  Properties parameters_;
  std::set<std::string> after_password_;
};

void map_postgres_url(Job& job, JdbcUrl& url) {
  std::string hosts;
  std::string ports;
  for (const JdbcUrl::Host& host : url.hosts) {
    hosts += fmt::format("{}{}", hosts.empty() ? "" : ",", host.name);
    ports += fmt::format("{}{}", ports.empty() ? "" : ",", host.port);
  }
  std::string connection;
  add_libpq_option(connection, "host", hosts);
  add_libpq_option(connection, "port", ports);
  // Both drivers default to the user's name.
  if (!url.database.empty()) add_libpq_option(connection, "dbname", url.database);
  const bool asks_for_tls = url.take_word("ssl", "false") != "false";
  const std::string mode = url.take_word("sslmode", asks_for_tls ? "verify-full" : "");
  if (!mode.empty()) add_libpq_option(connection, "sslmode", mode);
  if (const auto key = url.take("sslkey")) {
    if (!key->ends_with(".pem") && !key->ends_with(".key")) throw JdbcUrlError("sslkey must be a PEM file named *.pem or *.key");
    add_libpq_option(connection, "sslkey", *key);
  }
  for (const char* const name : {"sslrootcert", "sslcert", "sslpassword"}) {
    if (const auto value = url.take(name)) add_libpq_option(connection, name, *value);
  }
  if (const auto name = url.take("ApplicationName")) add_libpq_option(connection, "application_name", *name);
  if (url.take_one_of("targetServerType", "any primary master") != "any")
    add_libpq_option(connection, "target_session_attrs", "read-write");
  std::string options = url.take("options").value_or("");
  if (const auto schemas = url.take("currentSchema")) {
    options += options.empty() ? "-csearch_path=" : " -csearch_path=";
    for (const char c : *schemas) options.append(c == '\\' || static_cast<unsigned char>(c) <= ' ' ? 1 : 0, '\\').push_back(c);
  }
  if (!options.empty()) add_libpq_option(connection, "options", options);
  // PostgreSQL's driver prefers the URL's login.
  if (const auto user = url.take("user")) job.plugin_config["username"] = *user;
  if (const auto password = url.take("password")) job.plugin_config["password"] = *password;
  url.finish(job, /*is_mysql=*/false,
             "stringtype reWriteBatchedInserts prepareThreshold tcpKeepAlive connectTimeout loginTimeout socketTimeout defaultRowFetchSize "
             "loggerLevel binaryTransfer");
  job.plugin_config["connection"] = connection;
}

void map_mysql_tls(Job& job, JdbcUrl& url) {
  const std::optional<bool> uses_tls = url.take_flag("useSSL");
  const bool requires_tls = url.take_flag("requireSSL").value_or(false);
  std::string mode = uses_tls == false ? "disabled" : requires_tls || uses_tls == true ? "required" : "preferred";
  if (url.take_flag("verifyServerCertificate") == true && uses_tls != false) mode = "verify_ca";
  mode = url.take_word("sslMode", mode);
  if (mode == "disabled" || mode == "disable") return;
  if (mode == "preferred") {
    job.warnings.emplace_back("the connection to MySQL is not encrypted; for TLS, add sslMode=VERIFY_IDENTITY to connection.url");
    return;
  }
  if (mode == "required" || mode == "verify_ca" || mode == "verify-ca" || mode == "trust") {
    job.warnings.emplace_back("connection.url: the server's certificate and host name are verified with the system's CAs");
  } else if (mode != "verify_identity" && mode != "verify-full") {
    throw JdbcUrlError("the URL parameter sslMode has an unknown value");
  }
  subtable(job.plugin_config, "tls")["enabled"] = true;
}

// Without a database in the URL, the tables' names must have one.
std::string mysql_database_of_tables(const Keys& keys) {
  if (std::string catalog = keys.peek("catalog.pattern").value_or(""); !catalog.empty() && !catalog.contains('%')) return catalog;
  for (const char* const key : {"collection.name.format", "table.name.format", "table.whitelist"}) {
    std::string name = keys.peek(key).value_or("");
    std::erase(name, '`');
    const std::size_t end = name.find_first_of(".,$");
    if (end != std::string::npos && end > 0 && name[end] == '.') return name.substr(0, end);
  }
  if (keys.has("query")) return "information_schema";  // every user may enter it
  throw JdbcUrlError("name a database in the URL, or before the table's name as in DATABASE.TABLE; a connector uses one MySQL database");
}

// Returns whether zero dates are null.
bool map_mysql_url(Job& job, JdbcUrl& url) {
  if (url.hosts.size() > 1) throw JdbcUrlError("a MySQL URL can have only one host");
  job.plugin_config["host"] = url.hosts.front().name;
  job.plugin_config["port"] = std::int64_t{url.hosts.front().port};  // a definition has no unsigned numbers
  job.plugin_config["database"] = url.database;
  // MySQL's driver prefers the login outside the URL.
  if (const auto user = url.take("user")) job.plugin_config.emplace("username", *user);
  if (const auto password = url.take("password")) job.plugin_config.emplace("password", *password);
  map_mysql_tls(job, url);
  for (const char* const name : {"serverTimezone", "connectionTimeZone"}) url.take_one_of(name, "utc gmt etc/utc");
  url.take_one_of("characterEncoding", "utf8 utf-8 utf8mb4");
  const bool as_null = url.take_one_of("zeroDateTimeBehavior", "exception converttonull convert_to_null") != "exception";
  url.finish(job, /*is_mysql=*/true,
             "allowPublicKeyRetrieval useUnicode autoReconnect rewriteBatchedStatements useCursorFetch defaultFetchSize connectTimeout "
             "socketTimeout cachePrepStmts tcpKeepAlive nullCatalogMeansCurrent nullDatabaseMeansCurrent");
  return as_null;
}

}  // namespace

JdbcDatabase read_jdbc_connection(Job& job, std::string_view user_key) {
  Keys& keys = job.keys;
  if (const auto user = keys.take_verbatim(user_key)) job.plugin_config["username"] = *user;
  if (const auto password = keys.take_verbatim("connection.password")) job.plugin_config["password"] = *password;
  const std::string text = keys.require(kJdbcUrlKey);
  if (text.empty()) return {};
  constexpr std::string_view kScheme = "jdbc:";
  const std::string driver = text.starts_with(kScheme) ? text.substr(kScheme.size(), text.find(':', kScheme.size()) - kScheme.size()) : "";
  JdbcDatabase database{.is_mysql = driver == "mysql" || driver == "mariadb"};
  try {
    if (driver.empty() || kScheme.size() + driver.size() == text.size()) throw JdbcUrlError("the value is not a JDBC URL");
    if (!database.is_mysql && driver != "postgresql") {
      throw JdbcUrlError(
          fmt::format("Sluice has no connector for the database {}, only for postgresql, mysql and mariadb; run this "
                      "connector on a Connect worker that uses Sluice as its broker",
                      clean_text(driver, 20)));
    }
    JdbcUrl url(std::string_view(text).substr(kScheme.size() + driver.size() + 1), database.is_mysql ? 3306 : 5432);
    if (database.is_mysql && url.database.empty()) url.database = mysql_database_of_tables(keys);
    database.name = url.database;
    if (database.is_mysql) {
      database.zero_dates_as_null = map_mysql_url(job, url);
    } else {
      map_postgres_url(job, url);
    }
    if (!job.plugin_config.contains("username")) keys.refuse(user_key, "a user name is required, here or in the URL");
  } catch (const JdbcUrlError& error) {
    keys.refuse(kJdbcUrlKey, error.what());
  }
  return database;
}

}  // namespace sluice::connect
