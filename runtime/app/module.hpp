// SPDX-License-Identifier: Apache-2.0
// How an optional feature joins the program. See runtime/modules/README.md.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.hpp"
#include "runtime/config/module_support.hpp"

namespace CLI {
class App;
}
namespace sluice::http {
class Certificate;
}

namespace sluice::app {

class Backend;
struct BackendHooks;
struct CommandLine;
class Console;
class DatabaseMove;
struct MoveRequest;
class Service;
struct ServiceContext;

// A module sets only the members that it needs.
struct Module {
  void (*add_codes)(std::vector<const ErrorInfo*>& catalog) = nullptr;
  void (*add_commands)(CLI::App& app, CommandLine& line) = nullptr;

  config::ModuleSupport::MakeCodecs make_codecs = nullptr;
  config::ModuleSupport::MakeChain make_chain = nullptr;

  // These return null if the module has no part in this daemon. `config` and `context` outlive the result.
  std::unique_ptr<Backend> (*make_backend)(const config::DaemonConfig& config, const BackendHooks& hooks) = nullptr;
  std::unique_ptr<Service> (*make_service)(const ServiceContext& context) = nullptr;
  // The part of `sluice copy` that carries a database's schema. `console` outlives the result.
  std::unique_ptr<DatabaseMove> (*make_move)(const Console& console, MoveRequest request) = nullptr;
  // The file in the data directory that gets the port which Service::start() returns.
  const char* port_file = nullptr;

  // Validates for `sluice check` what the configuration's schema cannot.
  Result<void> (*check_config)(const config::DaemonConfig& config) = nullptr;
  std::vector<std::string> (*check_certificate)(const config::DaemonConfig& config, const http::Certificate& certificate) = nullptr;
  // Runs after a restore or a recovery has rolled the data directory back. Returns the lines to print.
  Result<std::string> (*after_rollback)(const config::DaemonConfig& config) = nullptr;
};

struct AbsentModule {
  std::string_view name;
  std::vector<std::string_view> commands;  // such as "import kafka"
};

// Call these before any thread starts. A module is registered after the modules that it needs.
void register_module(const Module& added);
void register_absent_module(AbsentModule absent);
// Calls one of them for each module. cmake/modules.cmake generates it.
void register_modules();

[[nodiscard]] std::span<const Module> modules();
[[nodiscard]] std::span<const AbsentModule> absent_modules();

// These collect Module::check_certificate and Module::after_rollback of all modules.
[[nodiscard]] std::vector<std::string> certificate_warnings(const config::DaemonConfig& config, const http::Certificate& certificate);
[[nodiscard]] Result<std::string> finish_rollback(const config::DaemonConfig& config);

}  // namespace sluice::app
