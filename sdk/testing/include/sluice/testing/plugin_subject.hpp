// SPDX-License-Identifier: Apache-2.0
// Drivers and conformance subjects for the connector that SLUICE_PLUGIN declares in the test program. They need no header with its class.
#pragma once

#include <cstdint>
#include <optional>
#include <stdexcept>

#include <sluice/plugin.hpp>
#include <sluice/testing/conformance.hpp>

namespace sluice::detail {

[[nodiscard]] inline const Registration& only_registration(bool is_sink) {
  const auto all = registrations();
  if (all.size() != 1 || (all[0].make_sink != nullptr) != is_sink) {
    throw std::logic_error("SLUICE_PLUGIN must list one connector, of the tested kind; otherwise name the class, as in SinkOf<T>");
  }
  return all[0];
}

}  // namespace sluice::detail

namespace sluice::testing {

// As SinkOf, for the plugin's sink.
class PluginSink {
 public:
  [[nodiscard]] TestHost& host() { return host_; }
  SinkDriver* operator->() { return &driver_; }
  SinkDriver& operator*() { return driver_; }

 private:
  TestHost host_;
  SinkDriver driver_{host_, sluice::detail::create_sink(sluice::detail::only_registration(/*is_sink=*/true), host_.table())};
};

// As SourceOf, for the plugin's source.
class PluginSource {
 public:
  [[nodiscard]] TestHost& host() { return host_; }
  SourceDriver* operator->() { return &driver_; }
  SourceDriver& operator*() { return driver_; }

 private:
  TestHost host_;
  const sluice::detail::Registration& source_ = sluice::detail::only_registration(/*is_sink=*/false);
  SourceDriver driver_{host_, sluice::detail::create_source(source_, host_.table()), source_.descriptor.max_batches_in_flight,
                       source_.descriptor.state_version};
};

// Unlike SinkSubjectOf, it cannot derive kOwnPositions from the class.
template <std::uint32_t lacks = 0>
class PluginSinkSubject : public SinkSubject {
 public:
  static constexpr std::uint32_t kLacks = lacks;

  SinkDriver& make() override { return *sink_.emplace(); }
  void discard() override { sink_.reset(); }

 private:
  std::optional<PluginSink> sink_;
};

// Unlike SourceSubjectOf, it cannot derive kNoOlderStates, kNoSplits and source_descriptor from the class.
template <std::uint32_t lacks = 0>
class PluginSourceSubject : public SourceSubject {
 public:
  static constexpr std::uint32_t kLacks = lacks;

  SourceDriver& make() override { return *source_.emplace(); }
  void discard() override { source_.reset(); }

 private:
  std::optional<PluginSource> source_;
};

}  // namespace sluice::testing
