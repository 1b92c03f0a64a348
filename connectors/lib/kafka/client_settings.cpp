// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/kafka/client_settings.hpp"

#include <algorithm>
#include <utility>

namespace sluice::kafka {
namespace {

constexpr std::size_t kTopicNameBytesMax = 249;
constexpr std::string_view kGuarantee = "remove it; the delivery guarantee depends on the connector's value";
constexpr std::pair<std::string_view, std::string_view> kReservedProperties[] = {
    {"acks", kGuarantee},
    {"request.required.acks", kGuarantee},
    {"enable.idempotence", kGuarantee},
    {"enable.partition.eof", kGuarantee},
    {"delivery.report.only.error", kGuarantee},
    {"transactional.id", kGuarantee},
    {"enable.gapless.guarantee", kGuarantee},
    {"enable.auto.commit", kGuarantee},
    {"auto.commit.enable", kGuarantee},
    {"enable.auto.offset.store", kGuarantee},
    {"auto.offset.reset", "use `start_from` and `on_out_of_range`"},
    {"group.id", "use `group_id`"},
    {"bootstrap.servers", "use `url` or `brokers`"},
    {"metadata.broker.list", "use `url` or `brokers`"},
    {"security.protocol", "use `tls.enabled` and `sasl.mechanism`"},
    {"sasl.mechanism", "use the `sasl` table"},
    {"sasl.mechanisms", "use the `sasl` table"},
    {"sasl.username", "use `username`"},
    {"sasl.password", "use `password`"},
    {"sasl.jaas.config", "use `sasl.mechanism` with `username` and `password`, `oauth2` or `aws`"},
    {"plugin.library.paths", "remove it; librdkafka plugins are not supported"},
};

void set_property(rd_kafka_conf_t* conf, const std::string& pointer, const std::string& name, const std::string& value) {
  std::array<char, 512> reason{};
  if (rd_kafka_conf_set(conf, name.c_str(), value.c_str(), reason.data(), reason.size()) == RD_KAFKA_CONF_OK) return;
  const std::string detail = pointer == "/secret_properties" ? "unknown name or invalid value" : reason.data();
  throw ConfigError(pointer, "librdkafka rejects the property " + name + ": " + detail,
                    "see CONFIGURATION.md of librdkafka; some names differ from the Java client's");
}

void set_user_property(rd_kafka_conf_t* conf, const std::string& pointer, const std::string& name, const std::string& value) {
  for (const auto& [reserved, hint] : kReservedProperties) {
    // librdkafka also accepts topic properties with the prefix "topic.".
    if (name == reserved || name == "topic." + std::string(reserved)) {
      throw ConfigError(pointer, "the property " + name + " cannot be set", std::string(hint));
    }
  }
  set_property(conf, pointer, name, value);
}

bool has_kerberos() {
  const Handle<rd_kafka_conf_t> conf(rd_kafka_conf_new());
  return rd_kafka_conf_set(conf.get(), "builtin.features", "sasl_gssapi", nullptr, 0) == RD_KAFKA_CONF_OK;
}

void validate_mechanism(const ClientSettings& settings) {
  const std::string& mechanism = settings.sasl.mechanism;
  if (mechanism == "PLAIN" || mechanism == "SCRAM-SHA-256" || mechanism == "SCRAM-SHA-512") {
    if (settings.username.empty() || settings.password.empty()) throw ConfigError("/sasl", mechanism + " needs a username and a password");
  } else if (!mechanism.empty() && mechanism != "GSSAPI" && mechanism != "OAUTHBEARER" && !settings.uses_msk_iam()) {
    throw ConfigError("/sasl/mechanism", "unknown SASL mechanism " + mechanism,
                      "use PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, GSSAPI, OAUTHBEARER or AWS_MSK_IAM");
  } else if (!settings.username.empty() || !settings.password.empty()) {
    throw ConfigError("/sasl/mechanism", "a username and password need the mechanism PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512");
  }
  if (mechanism == "GSSAPI" && !has_kerberos()) {
    throw ConfigError("/sasl/mechanism", std::string("this build of librdkafka ") + rd_kafka_version_str() + " has no Kerberos support",
                      "run `sluice-librdkafka remove` to use Debian's build");
  }
}

void validate_token_login(const ClientSettings& settings) {
  const bool has_token = !settings.token.empty() || settings.oauth2.is_used();
  if (!settings.token.empty() && settings.oauth2.is_used()) throw ConfigError("/oauth2", "set either `oauth2` or `token`");
  if (has_token && !settings.sasl.mechanism.empty() && settings.sasl.mechanism != "OAUTHBEARER")
    throw ConfigError("/sasl/mechanism", "`token` and `oauth2` need the mechanism OAUTHBEARER");
  if (!has_token && !settings.sasl.extensions.empty()) throw ConfigError("/sasl/extensions", "extensions need `token` or `oauth2`");
  if (settings.uses_msk_iam() && !settings.tls.enabled)
    throw ConfigError("/tls/enabled", "AWS_MSK_IAM needs TLS", "set tls.enabled = true");
  const aws::Settings& account = settings.aws;
  const bool has_aws =
      account.provider != aws::ProviderKind::kAuto ||
      !(account.region + account.access_key_id + account.profile + account.file + account.role_arn + account.container_url).empty();
  if (has_aws && !settings.uses_msk_iam()) throw ConfigError("/sasl/mechanism", "the `aws` table needs the mechanism AWS_MSK_IAM");
  try {
    settings.token_http().validate_http();
  } catch (const ConfigError& error) {
    throw ConfigError("/sasl/token_proxy", error.outcome().text, error.outcome().hint);
  }
}

}  // namespace

void SaslSettings::bind(Binding<SaslSettings>& b) {
  b.optional(
      "mechanism", &SaslSettings::mechanism, {},
      "`PLAIN`, `SCRAM-SHA-256`, `SCRAM-SHA-512`, `GSSAPI`, `OAUTHBEARER` or `AWS_MSK_IAM`. `token` and `oauth2` imply `OAUTHBEARER`.");
  b.optional("extensions", &SaslSettings::extensions, {}, "OAUTHBEARER extensions, such as Confluent Cloud's `logicalCluster`.");
  b.optional("token_ca_file", &SaslSettings::token_ca_file, {},
             "PEM file of the CAs of `oauth2.token_url` or STS. Empty uses the system's.");
  b.path("token_ca_file");
  b.optional("token_proxy", &SaslSettings::token_proxy, {}, "URL of a proxy for `oauth2.token_url` or STS.");
}

void ClientSettings::validate_client() const {
  for (const std::string& broker : brokers) {
    if (broker.empty() || broker.find('/') != std::string::npos) {
      throw ConfigError("/brokers", "\"" + broker + "\" is not a broker address", "write host:port, without a scheme");
    }
  }
  validate_mechanism(*this);
  validate_token_login(*this);
  (void)to_conf({});
}

Handle<rd_kafka_conf_t> ClientSettings::to_conf(Properties defaults, const Properties& overrides) const {
  const std::string mechanism = supplies_token() ? "OAUTHBEARER" : sasl.mechanism;
  defaults.insert({
      {"bootstrap.servers", broker_list()},
      {"socket.keepalive.enable", "true"},
      {"socket.nagle.disable", "true"},
      {"security.protocol", std::string(mechanism.empty() ? "" : "sasl_") + (tls.enabled ? "ssl" : "plaintext")},
      {"ssl.ca.location", tls.ca_file},
      {"ssl.certificate.location", tls.cert_file},
      {"ssl.key.location", tls.key_file},
      {"ssl.key.password", std::string(tls.key_password.reveal())},
      {"sasl.mechanism", mechanism},
      {"sasl.username", username},
      {"sasl.password", std::string(password.reveal())},
  });
  Handle<rd_kafka_conf_t> conf(rd_kafka_conf_new());
  for (const auto& [name, value] : defaults) {
    if (!value.empty()) set_property(conf.get(), "", name, value);
  }
  for (const auto& [name, value] : properties) set_user_property(conf.get(), "/properties", name, value);
  for (const auto& [name, value] : secret_properties)
    set_user_property(conf.get(), "/secret_properties", name, std::string(value.reveal()));
  for (const auto& [name, value] : overrides) set_property(conf.get(), "", name, value);
  return conf;
}

HttpSettings ClientSettings::token_http() const {
  return {.connect_timeout = timeout, .timeout = timeout, .ca_file = sasl.token_ca_file, .proxy = sasl.token_proxy};
}

std::string ClientSettings::broker_list() const {
  std::string list;
  for (const std::string& broker : brokers) list.append(list.empty() ? "" : ",").append(broker);
  return list;
}

bool is_kafka_topic_name(std::string_view name) {
  const auto allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '_' || c == '-';
  };
  return !name.empty() && name.size() <= kTopicNameBytesMax && name != "." && name != ".." && std::ranges::all_of(name, allowed);
}

}  // namespace sluice::kafka
