// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/module_support.hpp"

#include <algorithm>
#include <cctype>

#include <fmt/format.h>

#include "runtime/config/keys/foreign_api_schema.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {
namespace {

bool require_module(std::string_view name, std::string_view subject, const Tree& setting, std::vector<Finding>& findings) {
  if (!module_support().absent.contains(name)) return true;
  findings.push_back(error_at(setting.origin, absent_module_error(subject, name).message()));
  return false;
}

// `setting` is a transform or a format. Only Connect's classes have a dot or start with a capital letter.
bool require_module_of_type(const Tree& setting, std::vector<Finding>& findings) {
  const std::string type = setting.get<std::string>() != nullptr ? *setting.get<std::string>() : string_at(setting, "type");
  const std::string subject = fmt::format("`{}`", type);
  if (type.contains('.') || std::isupper(static_cast<unsigned char>(type[0])) != 0)
    return require_module("connect", subject, setting, findings);
  // route_outbox reads Debezium's envelope with the connect_json codec.
  const bool uses_codec = type == "route_outbox" || std::ranges::count(transform::kFactoryFormats, type) > 0;
  return !uses_codec || require_module("formats", subject, setting, findings);
}

}  // namespace

const ErrorInfo& error_info(ModuleErrc /*code*/) {
  static constexpr ErrorInfo kAbsent{
      "module.absent", ErrorKind::kInvalidInput,
      "The quickstart builds only the modules that its job needs. A full build or an installation has all of them."};
  return kAbsent;
}

ModuleSupport& module_support() {
  static ModuleSupport support;
  return support;
}

Error absent_module_error(std::string_view subject, std::string_view name) {
  return {ModuleErrc::kAbsent,
          fmt::format("{} needs the module `{}`, which this build leaves out; in the source tree, run `scripts/setup.sh "
                      "--build && cmake --preset release && cmake --build --preset release --target product`",
                      subject, name)};
}

void check_daemon_modules(const DaemonConfig& daemon, const Tree& file, std::vector<Finding>& findings) {
  const auto require = [&](std::string_view name, const char* table) {
    require_module(name, fmt::format("[{}]", table), *file.find(table), findings);
  };
  if (daemon.kafka) require("kafka_backend", "backend");
  if (daemon.kafka_api) require("kafka_api", "kafka_api");
  if (!foreign_api_setting(daemon, "registry_api.address").empty()) require("registry", "registry_api");
  if (!foreign_api_setting(daemon, "connect_api.address").empty()) require("connect", "connect_api");
}

void check_mirror_module(const Tree& connector, std::vector<Finding>& findings) {
  const Tree* requests = connector.find("request_snapshots");
  if (requests != nullptr && requests->get<bool>() != nullptr && *requests->get<bool>())
    require_module("mirror", "`request_snapshots`", *requests, findings);
  const Tree* verify = connector.find("verify");
  if (verify != nullptr && verify->find("interval") != nullptr) require_module("mirror", "[verify]", *verify, findings);
}

bool check_chain_modules(const Tree& chain, std::vector<Finding>& findings) {
  const auto is_available = [&](const Tree& setting) { return require_module_of_type(setting, findings); };
  return std::ranges::all_of(*chain.get<Tree::Table>(), [&](const TreeMember& member) {
    const auto* steps = member.value.get<Tree::Array>();
    return steps != nullptr ? std::ranges::all_of(*steps, is_available) : is_available(member.value);
  });
}

}  // namespace sluice::config
