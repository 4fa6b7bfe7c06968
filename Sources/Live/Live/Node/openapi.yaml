openapi: 3.1.0
info:
  title: Faultline key-value store
  version: "1"
  description: >-
    The messages are those of kv.proto in the protobuf JSON mapping: bytes are base64, 64-bit numbers are strings, and fields with
    their default value are omitted. A node that is not the leader returns 307 with the leader's address.
servers: [{url: "http://127.0.0.1:7201"}]
security: [{}, {token: []}, {certificate: []}]
paths:
  /v1/get:
    post:
      operationId: Get
      summary: Read a key.
      parameters: [{$ref: "#/components/parameters/Timeout"}]
      requestBody:
        content: {application/json: {schema: {$ref: "#/components/schemas/GetRequest"}}}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {$ref: "#/components/schemas/GetResponse"}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/put:
    post:
      operationId: Put
      summary: Write a key.
      parameters: [{$ref: "#/components/parameters/Timeout"}]
      requestBody:
        content: {application/json: {schema: {$ref: "#/components/schemas/PutRequest"}}}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {$ref: "#/components/schemas/WriteResponse"}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/delete:
    post:
      operationId: Delete
      summary: Remove a key.
      parameters: [{$ref: "#/components/parameters/Timeout"}]
      requestBody:
        content: {application/json: {schema: {$ref: "#/components/schemas/DeleteRequest"}}}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {$ref: "#/components/schemas/WriteResponse"}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/cas:
    post:
      operationId: CompareAndSet
      summary: Write a key if it has the expected value.
      parameters: [{$ref: "#/components/parameters/Timeout"}]
      requestBody:
        content: {application/json: {schema: {$ref: "#/components/schemas/CompareAndSetRequest"}}}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {$ref: "#/components/schemas/CompareAndSetResponse"}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/scan:
    post:
      operationId: Scan
      summary: Read one linearizable page of keys, in byte order.
      parameters: [{$ref: "#/components/parameters/Timeout"}]
      requestBody:
        content: {application/json: {schema: {$ref: "#/components/schemas/ScanRequest"}}}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {$ref: "#/components/schemas/ScanResponse"}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/session:
    post:
      operationId: OpenSession
      summary: Open a session, in which each write is applied only once even if it is retried.
      parameters: [{$ref: "#/components/parameters/Timeout"}]
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {$ref: "#/components/schemas/Session"}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/status:
    post:
      operationId: Status
      summary: Read this node's view of the cluster.
      parameters: [{$ref: "#/components/parameters/Timeout"}]
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {$ref: "#/components/schemas/StatusResponse"}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/membership:
    post:
      operationId: ChangeMembership
      summary: Change the membership, and wait until the change is committed.
      parameters: [{$ref: "#/components/parameters/Timeout"}]
      requestBody:
        content: {application/json: {schema: {$ref: "#/components/schemas/MembershipRequest"}}}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {$ref: "#/components/schemas/StatusResponse"}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/transfer:
    post:
      operationId: TransferLeadership
      summary: Make another node the leader.
      parameters: [{$ref: "#/components/parameters/Timeout"}]
      requestBody:
        content: {application/json: {schema: {$ref: "#/components/schemas/TransferRequest"}}}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {$ref: "#/components/schemas/StatusResponse"}}}
        default: {$ref: "#/components/responses/Error"}
  /metrics:
    get:
      summary: Read the metrics.
      responses:
        "200": {description: Success., content: {application/openmetrics-text: {}}}
        default: {$ref: "#/components/responses/Error"}
  /healthz:
    get:
      summary: Check that the node is processing events.
      security: [{}, {certificate: []}]
      responses:
        "200": {description: Success., content: {text/plain: {}}}
        default: {$ref: "#/components/responses/Error"}
  /readyz:
    get:
      summary: Check that the node knows a leader, has applied what the leader has committed, has lost no data and is not stopping.
      security: [{}, {certificate: []}]
      responses:
        "200": {description: Success., content: {text/plain: {}}}
        default: {$ref: "#/components/responses/Error"}
components:
  securitySchemes:
    token: {type: http, scheme: bearer}
    certificate: {type: mutualTLS}
  parameters:
    Timeout:
      name: Faultline-Timeout
      in: header
      description: The deadline of the call. It is at most 60s.
      schema: {type: string, default: 5s, examples: [500ms]}
  responses:
    Error:
      description: >-
        307 not_leader, 400 invalid_argument, 401 unauthenticated, 403 permission_denied, 409 conflict, 410 session_expired,
        413 too_large, 429 overloaded, 503 unavailable: this attempt was not applied.
        504 deadline_exceeded: it may have been applied, or may still be.
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
  schemas:
    Bytes: {type: string, contentEncoding: base64}
    Number: {type: [string, integer], pattern: "^[0-9]+$", minimum: 0}
    Names: {type: array, items: {type: string}}
    Error:
      type: object
      required: [code, message]
      properties:
        code: {type: string}
        message: {type: string}
        leader: {type: string}
    Session:
      type: object
      required: [id]
      properties:
        id: {$ref: "#/components/schemas/Number"}
        request: {$ref: "#/components/schemas/Number", description: "The write's sequence number, starting at 1. A retry uses the same number."}
        oldestOpen: {$ref: "#/components/schemas/Number", description: "The lowest sequence number still awaiting a response. Defaults to request."}
    GetRequest:
      type: object
      required: [key]
      properties:
        key: {$ref: "#/components/schemas/Bytes"}
        consistency: {enum: [LINEARIZABLE, LEASE, FOLLOWER, SESSION, STALE], default: LINEARIZABLE}
        minIndex: {$ref: "#/components/schemas/Number", description: "For SESSION, the highest index that the client has seen."}
    GetResponse:
      type: object
      properties:
        value: {$ref: "#/components/schemas/Bytes", description: "Missing if the key is absent."}
        index: {$ref: "#/components/schemas/Number"}
    PutRequest:
      type: object
      required: [key]
      properties:
        key: {$ref: "#/components/schemas/Bytes"}
        value: {$ref: "#/components/schemas/Bytes"}
        session: {$ref: "#/components/schemas/Session"}
    DeleteRequest:
      type: object
      required: [key]
      properties:
        key: {$ref: "#/components/schemas/Bytes"}
        session: {$ref: "#/components/schemas/Session"}
    WriteResponse:
      type: object
      required: [index]
      properties:
        index: {$ref: "#/components/schemas/Number"}
    CompareAndSetRequest:
      type: object
      required: [key]
      properties:
        key: {$ref: "#/components/schemas/Bytes"}
        value: {$ref: "#/components/schemas/Bytes"}
        session: {$ref: "#/components/schemas/Session"}
        expected: {$ref: "#/components/schemas/Bytes", description: "The expected value. If omitted, the key must be absent."}
    CompareAndSetResponse:
      type: object
      required: [swapped, index]
      properties:
        swapped: {type: boolean}
        index: {$ref: "#/components/schemas/Number"}
    ScanRequest:
      type: object
      properties:
        prefix: {$ref: "#/components/schemas/Bytes"}
        after: {$ref: "#/components/schemas/Bytes", description: "The last key of the previous page."}
        limit: {type: integer, minimum: 0, maximum: 10000, default: 100}
    ScanResponse:
      type: object
      required: [index]
      properties:
        pairs: {type: array, items: {$ref: "#/components/schemas/Pair"}}
        index: {$ref: "#/components/schemas/Number"}
        more: {type: boolean}
    Pair:
      type: object
      required: [key]
      properties:
        key: {$ref: "#/components/schemas/Bytes"}
        value: {$ref: "#/components/schemas/Bytes"}
    StatusResponse:
      type: object
      required: [name, role, version]
      properties:
        name: {type: string}
        role: {enum: [leader, follower, candidate, pre-candidate]}
        term: {$ref: "#/components/schemas/Number"}
        leader: {type: string}
        applied: {$ref: "#/components/schemas/Number"}
        voters: {$ref: "#/components/schemas/Names"}
        learners: {$ref: "#/components/schemas/Names"}
        changing: {type: boolean}
        impaired: {type: boolean}
        version: {type: string}
    MembershipRequest:
      type: object
      properties:
        add: {$ref: "#/components/schemas/Names"}
        learn: {$ref: "#/components/schemas/Names"}
        remove: {$ref: "#/components/schemas/Names"}
        abandon: {type: boolean}
    TransferRequest:
      type: object
      properties:
        to: {type: string}
