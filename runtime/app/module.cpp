// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/module.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace sluice::app {
namespace {

struct ModuleList {
  std::vector<Module> present;
  std::vector<AbsentModule> absent;
};

ModuleList& module_list() {
  static ModuleList list;
  return list;
}

}  // namespace

void register_module(const Module& added) {
  module_list().present.push_back(added);
  if (added.make_codecs != nullptr) config::module_support().make_codecs = added.make_codecs;
  if (added.make_chain != nullptr) config::module_support().make_chain = added.make_chain;
}

void register_absent_module(AbsentModule absent) {
  config::module_support().absent.insert(absent.name);
  module_list().absent.push_back(std::move(absent));
}

std::span<const Module> modules() {
  return module_list().present;
}

std::span<const AbsentModule> absent_modules() {
  return module_list().absent;
}

std::vector<std::string> certificate_warnings(const config::DaemonConfig& config, const http::Certificate& certificate) {
  std::vector<std::string> warnings;
  for (const Module& each : modules()) {
    if (each.check_certificate != nullptr) std::ranges::move(each.check_certificate(config, certificate), std::back_inserter(warnings));
  }
  return warnings;
}

Result<std::string> finish_rollback(const config::DaemonConfig& config) {
  std::string notes;
  for (const Module& each : modules()) {
    if (each.after_rollback == nullptr) continue;
    SLUICE_TRY(const std::string note, each.after_rollback(config));
    notes += note;
  }
  return notes;
}

}  // namespace sluice::app
