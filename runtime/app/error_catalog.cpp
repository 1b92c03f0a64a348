// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/error_catalog.hpp"

#include <algorithm>

#include "core/bus/errc.hpp"
#include "core/client/client.hpp"
#include "core/entry/errc.hpp"
#include "core/log/errc.hpp"
#include "core/metadata/errc.hpp"
#include "core/node/errc.hpp"
#include "core/partition/errc.hpp"
#include "core/storage/errc.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/app/commands/copy/errc.hpp"
#include "runtime/app/module.hpp"
#include "runtime/app/outcome_codes.hpp"
#include "runtime/config/encryption/secret_keys.hpp"
#include "runtime/config/loader.hpp"
#include "runtime/config/suggest.hpp"
#include "runtime/definitions/errc.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"
#include "runtime/plugin/plugin.hpp"
#include "runtime/store/kafka/errc.hpp"

namespace sluice::app {

namespace {

std::vector<const ErrorInfo*> collect() {
  std::vector<const ErrorInfo*> out;
  append_codes<sluice::Errc>(out);
  append_codes<entry::Errc>(out);
  append_codes<storage::Errc>(out);
  append_codes<log::Errc>(out);
  append_codes<metadata::Errc>(out);
  append_codes<partition::Errc>(out);
  append_codes<bus::Errc>(out);
  append_codes<node::Errc>(out);
  append_codes<client::Errc>(out);
  append_codes<config::Errc>(out);
  append_codes<config::SecretErrc>(out);
  append_codes<config::ModuleErrc>(out);
  append_codes<plugin::Errc>(out);
  append_codes<pipeline::Errc>(out);
  append_codes<definitions::Errc>(out);
  append_codes<http::Errc>(out);
  append_codes<CopyErrc>(out);
  append_codes<store::kafka::Errc>(out);
  for (const Module& each : modules()) {
    if (each.add_codes != nullptr) each.add_codes(out);
  }
  for (const ErrorInfo& info : outcome_codes()) out.push_back(&info);
  // core/client hands on the rows of the libraries below it.
  std::ranges::sort(out, {}, [](const ErrorInfo* info) { return info->name; });
  out.erase(std::ranges::unique(out).begin(), out.end());
  return out;
}

}  // namespace

std::span<const ErrorInfo* const> error_catalog() {
  static const std::vector<const ErrorInfo*> kCatalog = collect();
  return kCatalog;
}

const ErrorInfo* find_error(std::string_view name) {
  const auto catalog = error_catalog();
  const auto found = std::ranges::find(catalog, name, [](const ErrorInfo* info) { return info->name; });
  return found == catalog.end() ? nullptr : *found;
}

std::string_view nearest_error(std::string_view name, std::span<const std::string_view> known) {
  const std::string_view bounded = name.substr(0, 64);
  const auto distance = [&](std::string_view other) { return config::edit_distance(bounded, other); };
  const auto nearest = std::ranges::min_element(known, {}, distance);
  constexpr std::size_t kTypoDistanceMax = 2;
  return nearest != known.end() && distance(*nearest) <= kTypoDistanceMax ? *nearest : std::string_view();
}

}  // namespace sluice::app
