// SPDX-License-Identifier: Apache-2.0
#include "runtime/placement/shared_placer.hpp"

#include <pthread.h>
#include <algorithm>
#include <array>
#include <condition_variable>
#include <span>

#include <openssl/hmac.h>

#include "core/base/assert.hpp"
#include "core/base/checksum.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/config/cluster_rules.hpp"
#include "runtime/pipeline/dead_letters/dead_letter.hpp"
#include "runtime/placement/plugin_versions.hpp"

namespace sluice::placement {
namespace {

using pipeline::Change;

std::string keyed_digest(const std::string& key, const std::string& text) {
  const std::string message = "sluice connector settings\n" + text;
  std::array<unsigned char, EVP_MAX_MD_SIZE> mac{};
  const bool computed = HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), reinterpret_cast<const unsigned char*>(message.data()),
                             message.size(), mac.data(), nullptr) != nullptr;
  SLUICE_ASSERT(computed, "OpenSSL cannot compute HMAC-SHA-256");
  return fmt::format("{:02x}", fmt::join(std::span(mac).first(16), ""));
}

// What a reload changes in the files, by connector key.
std::map<std::string, Change> diff_files(const pipeline::DesiredState& before, const pipeline::DesiredState& after) {
  std::map<std::string, Change> changes;
  std::map<std::string, const pipeline::DesiredConnector*> old;
  for (const auto& connector : before.connectors) {
    old[connector.config.key] = &connector;
    changes[connector.config.key] = {connector.config.key, Change::Action::kRemoved};
  }
  for (const auto& connector : after.connectors) {
    const std::string& key = connector.config.key;
    Change& change = changes[key] = {key, Change::Action::kAdded, connector.config_rejected};
    if (old.contains(key))
      change.action = pipeline::needs_restart(*old[key], connector) ? Change::Action::kChanged : Change::Action::kUnchanged;
  }
  for (const auto& rejected : after.rejected) changes[rejected.key] = {rejected.key, Change::Action::kRejected, rejected.message};
  return changes;
}

}  // namespace

SharedPlacer::SharedPlacer(pipeline::Supervisor& supervisor, Options options)
    : Placer(supervisor), name_(options.name), options_(std::move(options)), rebalancer_(options_.placement.rebalance_delay) {}

Definition SharedPlacer::definition_of(const config::ConnectorConfig& config) const {
  const config::LoadedForms& forms = config.loaded;
  const bool pinned = !config.node.empty() || config.node_local;
  const bool is_sink = config.type == config::ConnectorType::kSink;
  const bool is_stored = config.origin.file.starts_with(config::kStoredOrigin);
  Definition out{.digest = is_stored ? config.origin.file : to_hex(xxh3_128(as_bytes(forms.file_text))),
                 .pinned = pinned,
                 .is_sink = is_sink,
                 .plugin = config.plugin,
                 .enabled = config.enabled,
                 .settings = to_hex(xxh3_128(as_bytes(forms.settings_without_secrets))),
                 .shared = options_.shares_sinks && is_sink && config.parallel && !pinned};
  if (forms.settings != forms.settings_without_secrets) {
    for (const std::string& key : options_.digest_keys) out.keyed_digests.push_back(keyed_digest(key, forms.settings));
  }
  for (const config::StreamConfig& stream : config.streams) out.topics.push_back(client::to_string(stream.name));
  out.topics.push_back(client::to_string(pipeline::dead_letter_topic(config.key)));
  return out;
}

// The digest of a file's bytes would let its reader test guesses of a password in the file, so it is published only if it is needed.
void SharedPlacer::publish_inventory() {
  const bool with_file_digests = needs_file_digests();
  Inventory inventory = local_->inventory;
  for (auto& [key, definition] : inventory) {
    if (!definition.is_stored() && !with_file_digests) definition.digest = definition.settings;
  }
  apply_plugin_state(inventory);
  if (inventory == published_) return;
  publish(inventory);
  published_ = std::move(inventory);
}

std::set<std::string> SharedPlacer::conflicting_connectors() {
  const Overview overview = current_overview();
  const std::optional<std::size_t> self = overview.find_node(name_);
  std::set<std::string> keys;
  for (const auto& [key, assignment] : overview.assignments) {
    if (self && assignment.owner && std::ranges::count(overview.conflicts_with_owner(key), *self) > 0) keys.insert(key);
  }
  return keys;
}

Overview SharedPlacer::with_absent_pins(Overview overview) const {
  const std::lock_guard lock(pins_mutex_);
  for (const auto& [key, pin] : pins_) {
    const std::size_t node = overview.find_node(pin.first).value_or(overview.names.size());
    if (overview.assignments.contains(key) || (node < overview.nodes.size() && overview.nodes[node].reachable)) continue;
    if (node == overview.names.size()) {
      overview.names.push_back(pin.first);
      overview.nodes.push_back({.evicted = true});
    }
    overview.assignments[key] = {.definition = pin.second, .owner = node};
  }
  return overview;
}

LocalConnectors SharedPlacer::localize(pipeline::DesiredState loaded, const Inventory& previous) const {
  LocalConnectors out{.files = {.rejected = std::move(loaded.rejected)}};
  for (pipeline::DesiredConnector& connector : loaded.connectors) {
    config::ConnectorConfig& config = connector.config;
    if (config.node == config::kEveryNode) {
      config.key = config::key_on_node(config.key, name_);
    } else if (!config.node.empty() && config.node != name_) {
      out.pinned_elsewhere[config.key] = {config.node, definition_of(config)};
      continue;
    }
    if (out.inventory.contains(config.key)) {
      out.files.rejected.push_back(
          {config.key, config.origin.file,
           fmt::format("{}: key '{}' is also the key of a connector with node = \"*\" on this node", config.origin.file, config.key)});
      continue;
    }
    const bool keeps_previous = !connector.config_rejected.empty() && previous.contains(config.key);
    out.inventory[config.key] = keeps_previous ? previous.at(config.key) : definition_of(config);
    if (!is_bundled_plugin(config.plugin)) out.inventory[config.key].plugin_version = config.resolved_plugin.version;
    if (!connector.can_start) out.broken_plugins.insert(config.key);
    out.files.connectors.push_back(std::move(connector));
  }
  return out;
}

std::vector<Change> SharedPlacer::apply(const pipeline::DesiredState& loaded, bool dry_run) {
  const std::lock_guard lock(mutex_);
  LocalConnectors next = localize(loaded, local_->inventory);
  std::map<std::string, Change> changes = diff_files(local_->files, next.files);
  if (!dry_run) {
    note_new_pins(next);
    load_failed_at_.clear();
    local_ = std::make_shared<LocalConnectors>(std::move(next));
    for (const Change& change : reconcile()) {
      if (change.action == Change::Action::kFailed) changes[change.key] = change;
    }
    // Published last, so that a removed connector has drained before another node takes it.
    publish_inventory();
    const std::lock_guard pins_lock(pins_mutex_);
    pins_ = local_->pinned_elsewhere;
  }
  std::vector<Change> out(changes.size());
  std::ranges::transform(changes, out.begin(), [](const auto& item) { return item.second; });
  return out;
}

std::vector<pipeline::KnownSink> SharedPlacer::sinks_of(const Overview& overview) {
  std::vector<pipeline::KnownSink> sinks;
  for (const auto& [key, assignment] : overview.assignments) {
    if (!assignment.definition.is_sink) continue;
    pipeline::KnownSink& sink = sinks.emplace_back(pipeline::KnownSink{.key = key, .enabled = assignment.definition.enabled});
    // Not parse_topic_name(), which rejects patterns.
    for (const std::string& topic : assignment.definition.topics) {
      const std::size_t slash = topic.find('/');
      sink.streams.push_back({topic.substr(0, slash), topic.substr(slash + 1)});
    }
  }
  return sinks;
}

void SharedPlacer::start_rounds(std::chrono::milliseconds pause, std::function<void(const std::stop_token&)> round) {
  thread_ = std::jthread([this, pause, round = std::move(round)](const std::stop_token& stop) {
    pthread_setname_np(pthread_self(), "sluice-placer");
    std::mutex mutex;
    std::unique_lock lock(mutex);
    std::condition_variable_any timer;
    while (!timer.wait_for(lock, stop, pause, [&] { return stop.stop_requested(); })) {
      const std::lock_guard round_lock(round_mutex_);
      round(stop);
    }
  });
}

std::shared_ptr<const LocalConnectors> SharedPlacer::local() const {
  const std::lock_guard lock(mutex_);
  return local_;
}

void SharedPlacer::set_grants(Grants grants, std::string_view isolation) {
  const std::lock_guard lock(mutex_);
  const bool changed = retry_ || grants != grants_;
  grants_ = std::move(grants);
  std::erase_if(newly_pinned_, [this](const std::string& key) { return !grants_.contains(key); });
  for (const Change& change : changed ? reconcile() : std::vector<Change>()) {
    const logging::Logger log(change.key);
    if (change.action == Change::Action::kAdded) log.info("assigned to this {}", options_.noun);
    if (change.action == Change::Action::kRemoved)
      log.info("stopped: {}", isolation.empty() ? "assigned to another " + options_.noun : std::string(isolation));
    if (change.action == Change::Action::kFailed) log.warn("cannot apply the assignment: {}", change.error);
  }
  // An isolated node has lost its grants, but may still own the connectors.
  if (published_ && isolation.empty()) publish_inventory();
}

std::vector<Change> SharedPlacer::reconcile() {
  pipeline::DesiredState desired{.rejected = local_->files.rejected};
  for (const pipeline::DesiredConnector& connector : local_->files.connectors) {
    const auto grant = grants_.find(connector.config.key);
    if (grant == grants_.end() || grant->second.type.value_or(connector.config.type) != connector.config.type) {
      desired.unplaced.push_back(connector.config);
      continue;
    }
    desired.connectors.emplace_back(connector).placement = grant->second.placement;
    desired.connectors.back().partitions = grant->second.partitions;
  }
  auto changes = supervisor().reconcile(desired);
  retry_ = std::ranges::count(changes, Change::Action::kFailed, &Change::action) > 0;
  return changes;
}

}  // namespace sluice::placement
