// SPDX-License-Identifier: Apache-2.0
// The parts of the API's responses that the console reads.

/** A JSON integer. It is a bigint if a number would round it. */
type Int64 = number | bigint;
type Tone = 'good' | 'idle' | 'warn' | 'bad';
type Health = 'healthy' | 'inactive' | 'waiting' | 'warning' | 'failing';
type Child = Node | string | null | undefined | false | Child[];

interface Identity { auth_required: boolean; role: 'admin' | 'read_write' | 'read_only' | null; key_name: string | null; streams?: string[] }
interface Problem { code: string; text: string; hint: string }
interface Condition extends Problem { severity: string; subject: string; lasting?: boolean }
interface Finding { severity: 'error' | 'warning'; message: string; line: number | null }

interface ConnectorState {
  key: string;
  type: 'source' | 'sink' | null;
  plugin: string | null;
  enabled: boolean;
  state: string;
  since: string;
  node?: string | null;
  /** In a cluster, why no node runs the connector. */
  unavailable?: string;
  health: Health;
  health_cause: Problem | null;
  conditions: Condition[];
  config_rejected: string | null;
  last_error: (Problem & { at: string }) | null;
  retries: Int64;
}

interface Connector extends ConnectorState {
  topics: string[];
  managed_by: string | null;
  job?: string;
  out: Int64;
  dead_lettered: Int64;
  lag_records: Int64;
  lag_seconds: number;
  /** Set only with `unavailable`. */
  lag_known?: boolean;
}

interface TableStatus { name: string; state: string; rows_done: Int64; rows_total: Int64; lag_ms: Int64; text: string; hint: string; equal_at?: string | null }

interface ConnectorDetail extends ConnectorState {
  plugin_version: string;
  last_success_at: string | null;
  restarts: Int64;
  possible_duplicates: Int64;
  bytes_out: Int64;
  tables?: TableStatus[];
  source: { splits: { name: string; in: Int64; appended: Int64 }[] } | null;
  partitions: { topic: string; partition: number; committed_next: Int64; high_watermark: Int64; lag_records: Int64 }[];
}

interface Why extends ConnectorState {
  tables?: TableStatus[];
  hint: string;
  next_retry_at: string | null;
  waiting: { topic: string; partition: number; head_offset: Int64; waiting_seconds: number }[];
}

interface Topic {
  name: string;
  options: {
    retention: { bytes: Int64 | null; age_ms: number | null; hard_bytes: Int64 | null; wait_for_consumers: boolean };
    compression: string;
    cleanup: string;
    tombstone_age_ms: number;
    timestamp_type: string;
    partitioner: string;
    batch_bytes_max: number | null;
  };
  partitions: { partition: number; first_offset: Int64; next_offset: Int64; stable_offset: Int64; records: Int64; size_bytes: Int64; refused: string | null }[];
}

interface RecordContent {
  key?: string | null;
  key_base64?: string;
  payload?: string | null;
  payload_base64?: string;
  key_decoded?: string;
  payload_decoded?: string;
  headers?: { name: string; value?: string | null; value_base64?: string }[];
}

interface StoredRecord extends RecordContent { offset: Int64; timestamp: string }

interface DeadLetter extends StoredRecord {
  /** Set instead of the fields below if the record is not a valid dead letter. */
  problem?: string;
  reason?: Problem;
  source?: { topic: string; partition?: number; offset?: Int64 };
  cuts?: unknown[];
  record?: RecordContent;
  replaces?: Int64 | null;
  replaced?: boolean;
  retried?: boolean;
}

interface Schema {
  type?: string;
  description?: string;
  format?: string;
  default?: unknown;
  enum?: unknown[];
  writeOnly?: boolean;
  deprecated?: boolean;
  examples?: unknown[];
  'x-sluice-replaces'?: string[];
  'x-sluice-required'?: boolean;
  'x-sluice-deprecated-values'?: unknown[];
  required?: string[];
  items?: Schema;
  properties?: Record<string, Schema>;
  additionalProperties?: Schema | boolean;
}

interface PluginConnector {
  id: string;
  type: string;
  summary: string;
  ordered: boolean;
  node_local: boolean;
  job: { examples: Record<string, unknown>; defaults: Record<string, unknown>; topics: string; lists_tables: boolean };
  config_schema: Schema | null;
}

interface JobTable { schema: string; name: string; entry: string; selected: boolean; problem: string }
interface JobProbe {
  result: 'ok' | 'failed' | 'skipped';
  messages: { severity: string; text: string; hint: string }[];
  tables?: JobTable[];
  columns?: string[];
  rows?: (string | null)[][];
}
/** Posts the form's job file and `fields` to jobs/STEP. */
type JobRequest = (step: string, fields?: Record<string, string>) => Promise<any>;

interface PluginList { plugins: { id: string; connectors: PluginConnector[] }[]; errors: { id: string; error: string }[] }
interface DefinitionVersion { version: Int64; updated_at: string; active: boolean; rollback_of: Int64 | null }
interface PreviewResult { input: RecordContent; outputs: RecordContent[]; filtered: boolean; error: string | null }

interface Definition {
  key: string;
  managed_by: string;
  file: string | null;
  version: Int64 | null;
  toml: string;
  file_changed: boolean;
  config_rejected: string | null;
  conflict?: string;
}

interface DefinitionChange {
  key: string;
  action: string;
  version: Int64;
  changes: { path: string; before: unknown; after: unknown }[];
  warnings: string[];
}

interface ConsumerGroupSummary {
  name: string;
  state: string;
  protocol_type: string | null;
  protocol: string | null;
  generation: number;
  member_count: number;
  topics: string[];
  lag_records: Int64;
  unknown_lag_partitions: number;
  expired_records: Int64;
}

interface ConsumerGroup extends ConsumerGroupSummary {
  members: { member_id: string; instance_id: string | null; client_id: string; host: string }[];
  partitions: {
    topic: string;
    partition: number;
    committed_offset: Int64 | null;
    committed_at: string | null;
    next_offset: Int64 | null;
    lag_records: Int64 | null;
    expired_records: Int64;
    member_id: string | null;
  }[];
}

interface ClusterMember {
  name: string;
  address: string;
  state: string;
  primaries: Int64;
  lag: Int64;
  replicas: Record<string, { state: string; lag: Int64 } | undefined>;
}

interface Cluster {
  name: string;
  node: string;
  healthy: boolean;
  /** Set if Kafka stores the topics. The members are then workers without replicas. */
  backend?: 'kafka';
  quorum: boolean;
  problems: string[];
  members: ClusterMember[];
  connectors: { key: string; node: string | null; pinned: boolean; standby: string[] }[];
}

/** JSON source text access, which TypeScript's library does not declare. */
interface JSON {
  parse(text: string, reviver: (key: string, value: unknown, context: { source: string }) => unknown): any;
  rawJSON(text: string): unknown;
}
