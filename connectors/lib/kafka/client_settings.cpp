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
    {"bootstrap.servers", "use `brokers`"},
    {"metadata.broker.list", "use `brokers`"},
    {"security.protocol", "use `tls.enabled` and `sasl.mechanism`"},
    {"sasl.mechanism", "use the [plugin_config.sasl] table"},
    {"sasl.mechanisms", "use the [plugin_config.sasl] table"},
    {"sasl.username", "use the [plugin_config.sasl] table"},
    {"sasl.password", "use the [plugin_config.sasl] table"},
    {"sasl.jaas.config", "use the [plugin_config.sasl] table"},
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

void validate_sasl(const SaslSettings& sasl) {
  if (sasl.mechanism == "PLAIN" || sasl.mechanism == "SCRAM-SHA-256" || sasl.mechanism == "SCRAM-SHA-512") {
    if (sasl.username.empty() || sasl.password.empty()) throw ConfigError("/sasl", sasl.mechanism + " needs a username and a password");
  } else if (!sasl.mechanism.empty() && sasl.mechanism != "GSSAPI" && sasl.mechanism != "OAUTHBEARER") {
    throw ConfigError("/sasl/mechanism", "unknown SASL mechanism " + sasl.mechanism,
                      "use PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, GSSAPI or OAUTHBEARER");
  } else if (!sasl.username.empty() || !sasl.password.empty()) {
    throw ConfigError("/sasl/mechanism", "a username and password need the mechanism PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512");
  }
}

}  // namespace

void SaslSettings::bind(Binding<SaslSettings>& b) {
  b.optional("mechanism", &SaslSettings::mechanism, {},
             "`PLAIN`, `SCRAM-SHA-256`, `SCRAM-SHA-512`, `GSSAPI` or `OAUTHBEARER`. Empty disables SASL.");
  b.optional("username", &SaslSettings::username, {}, "User name for PLAIN and SCRAM.");
  b.optional("password", &SaslSettings::password, {}, "Password for PLAIN and SCRAM.");
}

void ClientSettings::validate_client() const {
  for (const std::string& broker : brokers) {
    if (broker.empty() || broker.find('/') != std::string::npos) {
      throw ConfigError("/brokers", "\"" + broker + "\" is not a broker address", "write host:port, without a scheme");
    }
  }
  validate_sasl(sasl);
  (void)to_conf({});
}

Handle<rd_kafka_conf_t> ClientSettings::to_conf(Properties defaults) const {
  defaults.insert({
      {"bootstrap.servers", broker_list()},
      {"socket.keepalive.enable", "true"},
      {"socket.nagle.disable", "true"},
      {"security.protocol", std::string(sasl.mechanism.empty() ? "" : "sasl_") + (tls.enabled ? "ssl" : "plaintext")},
      {"ssl.ca.location", tls.ca_file},
      {"ssl.certificate.location", tls.cert_file},
      {"ssl.key.location", tls.key_file},
      {"ssl.key.password", std::string(tls.key_password.reveal())},
      {"sasl.mechanism", sasl.mechanism},
      {"sasl.username", sasl.username},
      {"sasl.password", std::string(sasl.password.reveal())},
  });
  Handle<rd_kafka_conf_t> conf(rd_kafka_conf_new());
  for (const auto& [name, value] : defaults) {
    if (!value.empty()) set_property(conf.get(), "", name, value);
  }
  for (const auto& [name, value] : properties) set_user_property(conf.get(), "/properties", name, value);
  for (const auto& [name, value] : secret_properties)
    set_user_property(conf.get(), "/secret_properties", name, std::string(value.reveal()));
  return conf;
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
