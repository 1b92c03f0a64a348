// SPDX-License-Identifier: Apache-2.0
// What the configuration knows of the daemon's modules. See runtime/modules/README.md.
#pragma once

#include <cstdint>
#include <filesystem>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/config/loader.hpp"
#include "runtime/config/tree.hpp"
#include "runtime/transform/chain.hpp"

namespace sluice::config {

enum class ModuleErrc : std::uint8_t { kAbsent };
[[nodiscard]] const ErrorInfo& error_info(ModuleErrc code);

struct ModuleSupport {
  // Relative schema paths start at `base_dir`.
  using MakeCodecs = transform::CodecFactory (*)(const std::filesystem::path& base_dir);
  // Replaces Chain::create(). `streams` are those of the connector.
  using MakeChain = transform::Configured<std::unique_ptr<transform::Chain>> (*)(std::string_view config_json,
                                                                                 const transform::ChainOptions& options,
                                                                                 const std::vector<std::string>& streams, bool is_sink);

  std::set<std::string_view> absent{};  // the modules that this build leaves out
  MakeCodecs make_codecs = nullptr;
  MakeChain make_chain = nullptr;
};

// The program fills it in before it starts a thread.
[[nodiscard]] ModuleSupport& module_support();

// Says that `subject` needs the module `name`, and how to build it.
[[nodiscard]] Error absent_module_error(std::string_view subject, std::string_view name);

// These add an error for each setting that needs an absent module. `file` is sluice.toml with its defaults.
void check_daemon_modules(const DaemonConfig& daemon, const Tree& file, std::vector<Finding>& findings);
void check_mirror_module(const Tree& connector, std::vector<Finding>& findings);
// `chain` has only the transforms and formats of a connector. Returns false if it has added an error.
[[nodiscard]] bool check_chain_modules(const Tree& chain, std::vector<Finding>& findings);

}  // namespace sluice::config
